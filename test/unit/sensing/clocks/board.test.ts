import { expect } from 'chai'
import { encodeClock, SILENT_CLOCK, UNKNOWN_CLOCK } from '../../../../consensus/chain/clocks.ts'
import { ClockBoard, MAX_REPORTS, STANDS_MS } from '../../../../node/sensing/clocks/board.ts'
import { clockReportCodec, formatHead, parseHead, type ClockReport } from '../../../../protocols/clocks/index.ts'
import { TestNode } from '../../consensus/chain/mesh.ts'

const [GOOD, BAD] = [encodeClock(100), encodeClock(0)]
const NODES = ['a', 'b', 'c', 'd'].map((name) => new TestNode('home', name))
const [A, B, C, D] = NODES.map(({ peerId }) => peerId)
const HOME = { cell: 'home', members: NODES.map(({ key }) => key) }

const report = (value: number, summary: ClockReport['summary'] = null): ClockReport => ({
  value,
  aheadMs: 0,
  offsetMs: 0,
  median: null,
  summary,
})

function open(self = { peerId: A, cell: 'home', role: 'full' }) {
  const world = { now: 0, connected: new Set<string>() }
  const board = new ClockBoard({
    self,
    own: () => report(GOOD),
    isConnected: (peerId) => world.connected.has(peerId),
    now: () => world.now,
  })
  const meet = (peerId: string, said: ClockReport) => world.connected.add(peerId) && board.hear(peerId, said)
  const vote = () => [...(board.vouch([HOME], NODES) ?? [])]
  return { world, board, meet, vote }
}

describe('the clock reports that a validator has heard', () => {
  it('give no vote while it starts, and then tell an unknown clock from a silent one', () => {
    const { world, meet, vote } = open()
    meet(B, report(BAD))
    world.connected.add(C)
    expect(vote()).to.eql([])
    world.now = STANDS_MS
    expect(vote()).to.eql([GOOD, BAD, UNKNOWN_CLOCK, SILENT_CLOCK])
  })

  it('stand while their node is connected, and for 30 s afterwards', () => {
    const { world, board, meet, vote } = open()
    for (const peerId of [B, C, D]) meet(peerId, report(GOOD))
    world.now = 86_400_000
    world.connected.delete(D)
    board.lose(D)
    world.now += STANDS_MS - 1
    expect(vote()).to.eql([GOOD, GOOD, GOOD, GOOD])
    world.now += 1
    expect(vote()).to.eql([GOOD, GOOD, GOOD, SILENT_CLOCK])
  })

  it('do not count when only gossip has brought them, because nobody would notice that node’s death', () => {
    const { world, board, vote } = open()
    world.now = STANDS_MS
    board.hear(B, report(GOOD))
    expect([board.latest(B)?.value, vote()[1]]).to.eql([GOOD, SILENT_CLOCK])
  })

  it('take the median of a cell’s summaries for a member that is out of reach', () => {
    const member = open()
    member.world.now = STANDS_MS
    const [roster] = member.board.summarise(HOME)!
    const { meet, vote } = open({ peerId: 'other', cell: 'other', role: 'full' })
    for (const [peerId, last] of [
      [A, BAD],
      [B, BAD],
      [C, GOOD],
    ] as const)
      meet(peerId, report(GOOD, [roster, Uint8Array.of(BAD, BAD, BAD, last)]))
    expect(vote()).to.eql([GOOD, GOOD, GOOD, BAD])
  })

  it('ignore the summary of another roster', () => {
    const { world, meet, vote } = open({ peerId: 'other', cell: 'other', role: 'full' })
    world.now = STANDS_MS
    meet(A, report(GOOD, [new Uint8Array(4), new Uint8Array(4).fill(GOOD)]))
    expect(vote()).to.eql([GOOD, SILENT_CLOCK, SILENT_CLOCK, SILENT_CLOCK])
  })

  it('are bounded in number', () => {
    const { board } = open()
    for (let peer = 0; peer <= MAX_REPORTS; peer++) board.hear(String(peer), report(GOOD))
    expect([board.size, board.latest('0')]).to.eql([MAX_REPORTS, undefined])
  })
})

describe('a clock report', () => {
  const summary = [new Uint8Array(4), new Uint8Array(64).fill(GOOD)] as const

  it('fits into a status, if need be without its summary', () => {
    expect(parseHead(formatHead(report(GOOD, summary)))).to.eql(report(GOOD, summary))
    const far = { ...report(BAD), aheadMs: -(2 ** 50), offsetMs: 2 ** 50, median: [2 ** 50, 2 ** 50] as const }
    expect(parseHead(formatHead({ ...far, summary }))).to.eql(far)
  })

  it('is refused if it is no report, or calls its own author silent', () => {
    const bytes = clockReportCodec.encode(report(UNKNOWN_CLOCK))
    expect(() => clockReportCodec.decode(bytes.with(1, SILENT_CLOCK))).to.throw()
    expect(['', '*', 'AAAA'].map(parseHead)).to.eql([undefined, undefined, undefined])
  })
})
