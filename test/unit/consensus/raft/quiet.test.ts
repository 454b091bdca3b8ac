import { setImmediate as turn } from 'node:timers/promises'
import { expect } from 'chai'
import { CELL_OPTIONS } from '../../../../consensus/raft/index.ts'
import { addMark, MARK, readMark, takesMark } from '../../../../consensus/raft/quiet-marks.ts'
import { loadRaft } from '../../../../wasm/raft/load.ts'
import { VirtualTime } from '../../../simulation/time.ts'
import { Members } from './members.ts'

const BEAT_MS = CELL_OPTIONS.quietTicks * CELL_OPTIONS.tickMs
const LONGEST_ELECTION_MS = 2 * CELL_OPTIONS.electionTicks * CELL_OPTIONS.tickMs

/** Members with the default settings. All times in this file are virtual. */
class IdleCell {
  static engine
  readonly time = new VirtualTime()
  readonly members
  /** The links that lose everything, as `FROM>TO`. */
  readonly cuts = new Set<string>()
  /** These members neither see nor send marks, like those of 0.6.0. */
  readonly unmarked = new Set<number>()
  delayMs = 1
  sent = 0
  #writes = 0

  constructor(ids) {
    this.members = new Members(ids, CELL_OPTIONS)
  }

  async start(id, seed = 1) {
    const { time } = this
    const send = (to, message, snapshot) => {
      const isPlain = (this.unmarked.has(id) || this.unmarked.has(to)) && readMark(message) !== MARK.none
      const bytes = message.slice(0, isPlain ? -3 : undefined)
      this.sent++
      if (!this.cuts.has(`${id}>${to}`))
        time.after(this.delayMs, () => this.get(to)?.receive([{ from: id, bytes, snapshot }]))
    }
    const clock = { now: () => time.now, after: (ms, run) => time.after(ms, run) }
    const loadEngine = () => (IdleCell.engine ??= loadRaft())
    await this.members.start(id, { clock, transport: { send }, loadEngine, seed: 7919 * seed + 27 * id })
  }

  get(id) {
    return this.members.cells.get(id)
  }

  get ids() {
    return [...this.members.cells.keys()]
  }

  isolate(id) {
    for (const other of this.ids) this.cuts.add(`${id}>${other}`).add(`${other}>${id}`)
  }

  /** @returns whether the condition came true within that time */
  async pass(ms, isDone = () => false) {
    for (const end = this.time.now + ms; !isDone(); await turn(), await turn()) if (!this.time.step(end)) return false
    return true
  }

  async within(ms, isDone) {
    expect(await this.pass(ms, isDone), `${isDone} within ${ms} ms`).to.equal(true)
  }

  untilQuiet(ids = this.ids) {
    return this.within(10_000, () => ids.every((id) => this.get(id).isQuiet))
  }

  async countMessages(ms) {
    this.sent = 0
    await this.pass(ms)
    return this.sent
  }

  async write(id, withinMs) {
    const name = `w${++this.#writes}`
    let outcome
    this.get(id)
      .propose(name, Buffer.from(`${name}:1`), 10_000)
      .then(
        () => (outcome = 'done'),
        (error) => (outcome = error.code),
      )
    await this.within(withinMs, () => outcome === 'done')
  }
}

describe('a quiet cell', () => {
  let cell: IdleCell
  let leader, first, second, term

  async function open({ ids = [1, 2, 3], seed = 1 } = {}) {
    await cell?.members.stop()
    cell = new IdleCell(ids)
    for (const id of ids) await cell.start(id, seed)
    await cell.untilQuiet()
    ;({ leader, term } = cell.get(1).status)
    ;[first, second] = ids.filter((id) => id !== leader)
  }
  const hasNewLeader = () => ![0, leader].includes(cell.get(first).status.leader)
  const isActive = (id) => cell.get(leader).status.progress.find((one) => one.id === id).active
  const expectSameLeader = () => cell.ids.forEach((id) => expect(cell.get(id).status).to.include({ leader, term }))

  beforeEach(() => open())
  after(() => cell.members.stop())

  for (const delayMs of [1, 140])
    it(`exchanges only slow heartbeats over links of ${delayMs} ms, and takes nobody for down (tikv#10017)`, async () => {
      cell.delayMs = delayMs
      await cell.pass(1.5 * BEAT_MS)
      for (let beat = 0; beat < 50; beat++) {
        expect(await cell.countMessages(BEAT_MS)).to.equal(4)
        expect(cell.ids.every((id) => isActive(id) && !cell.get(id).isLeaderSilent)).to.equal(true)
      }
      expectSameLeader()
    })

  it('serves a write or a read through any member without waiting for a tick, and goes quiet again', async () => {
    for (const id of cell.ids) {
      await cell.write(id, 20)
      await cell.untilQuiet()
      let isRead = false
      void cell
        .get(id)
        .read(1000)
        .then(() => (isRead = true))
      await cell.within(20, () => isRead)
      await cell.untilQuiet()
    }
    expectSameLeader()
  })

  it('takes a write within 1.5 s after the connections of its leader have closed (tikv#18886)', async () => {
    for (let seed = 1; seed <= 12; seed++) {
      await open({ seed })
      await cell.pass(500)
      cell.isolate(leader)
      for (const id of [first, second]) cell.get(id).unreachable(leader)
      await cell.write(first, 1300)
    }
  })

  for (const ids of [
    [1, 2, 3],
    [1, 2, 3, 4, 5],
  ])
    it(`of ${ids.length} wakes on a request for votes, and replaces a frozen leader within 3 s (tikv#16429)`, async () => {
      for (let seed = 1; seed <= 8; seed++) {
        await open({ ids, seed })
        cell.isolate(leader)
        await cell.write(first, 3000)
      }
    })

  it('replaces a silent leader although nobody writes, and that leader steps down', async () => {
    cell.isolate(leader)
    await cell.within(BEAT_MS + LONGEST_ELECTION_MS, hasNewLeader)
    await cell.within(LONGEST_ELECTION_MS, () => cell.get(leader).status.role !== 'leader')
    cell.cuts.clear()
    await cell.untilQuiet()
  })

  it('gives no read through a replaced leader that is still quiet', async () => {
    cell.isolate(leader)
    await cell.write(first, 3000)
    expect([cell.get(leader).status.role, cell.get(leader).isQuiet]).to.deep.equal(['leader', true])
    const read = cell
      .get(leader)
      .read(5000)
      .catch((error) => error.code)
    await cell.pass(5200)
    expect(await read).to.equal('E_NO_QUORUM')
  })

  for (const way of ['hears', 'reaches']) {
    const link = (id) => (way === 'hears' ? `${id}>${leader}` : `${leader}>${id}`)

    it(`replaces a leader that ${way} nobody`, async () => {
      cell.cuts.add(link(first)).add(link(second))
      await cell.within(2 * (BEAT_MS + LONGEST_ELECTION_MS), () => cell.get(first).status.term > term && hasNewLeader())
      expect(cell.get(leader).status.role).not.to.equal('leader')
    })

    it(`keeps a leader that ${way} only one follower`, async () => {
      cell.cuts.add(link(first))
      await cell.pass(20_000)
      cell.cuts.clear()
      await cell.untilQuiet()
      expectSameLeader()
    })
  }

  it('keeps its leader when a follower that is cut off from it asks the other for votes', async () => {
    cell.cuts.add(`${first}>${leader}`).add(`${leader}>${first}`)
    await cell.pass(30_000)
    expect(cell.get(second).status).to.include({ leader, term })
  })

  it('stays quiet while a member is away, shows it as inactive, and brings it up to date (tikv#19082)', async () => {
    await cell.get(second).stop()
    await cell.write(first, 20)
    await cell.untilQuiet([leader, first])
    await cell.pass(BEAT_MS / 2)
    cell.get(leader).unreachable(second)
    expect(await cell.countMessages(20 * BEAT_MS)).to.equal(20 * 3)
    expect([isActive(first), isActive(second)]).to.deep.equal([true, false])
    await cell.start(second)
    cell.get(leader).connected(second)
    await cell.within(200, () => cell.get(second).applied === cell.get(leader).applied)
  })

  it('of one voter is quiet with and without its learner, which notices a silent leader', async () => {
    await open({ ids: [1] })
    await cell.start(2)
    cell.members.desired = [...cell.members.desired, { id: 2, isRemoved: false, isLearner: true }]
    await cell.untilQuiet()
    cell.isolate(2)
    await cell.within(3 * BEAT_MS, () => cell.get(2).isLeaderSilent)
    expect(await cell.countMessages(10 * BEAT_MS)).to.equal(10)
  })

  it('takes writes again after a transfer to a member that is away', async () => {
    await cell.get(second).stop()
    await cell.pass(3 * BEAT_MS)
    cell.get(leader).transfer(second)
    await cell.untilQuiet([leader, first])
    await cell.write(first, 20)
  })

  it('stays awake on every member while one sends and reads no marks', async () => {
    cell.unmarked.add(second)
    await cell.pass(BEAT_MS + 200)
    expect(await cell.pass(10_000, () => cell.ids.some((id) => cell.get(id).isQuiet))).to.equal(false)
    cell.unmarked.clear()
    await cell.untilQuiet()
    expectSameLeader()
  })

  it('does not take the context of a read for a mark', () => {
    const heartbeat = Uint8Array.of(0x08, 8, 0x10, 2, 0x18, 1, 0x20, 0xa0, 0x06)
    const ofRead = Uint8Array.of(...heartbeat, 0x62, 3, 0xa0, 0x06, MARK.quiet)
    expect([heartbeat, ofRead].map(takesMark)).to.deep.equal([true, false])
    const marks = [heartbeat, ofRead, new Uint8Array(), addMark(heartbeat, MARK.quiet)].map(readMark)
    expect(marks).to.deep.equal([MARK.none, MARK.none, MARK.none, MARK.quiet])
  })
})
