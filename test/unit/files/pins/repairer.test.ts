import { expect } from 'chai'
import { pinCount, type AgreedPin } from '../../../../consensus/cell-state/index.ts'
import type { Observer } from '../../../../node/files/pins/status.ts'
import { PinsetIndex } from '../../../../node/files/pins/pinset-index.ts'
import { Repairer } from '../../../../node/files/pins/repairer.ts'
import { MemorySublevel } from '../../../helpers/storage/memory-sublevel.ts'
import { peer, type Body } from '../../consensus/cell-state/cell.ts'
import { cellOf, cidOf, holders, pin, space } from '../../consensus/cell-state/pins.ts'
import { inFull } from '../../../helpers/in-full.ts'

const { signal } = new AbortController()
const SEEN = { name: '', reason: null, attempts: 0, since: '', progress: null, proven: null }
const PINS = 100

/** The leader of a cell of four, B of which is away; each pin is at A and B. @param others - further pins, at A and C */
function leader(movesPerMinute: number, others = 0) {
  const replica = cellOf('ABCD')
  for (let number = 0; number < PINS; number++)
    pin(replica, number, { min: 2, max: 2, allocations: [peer('A'), peer('B')] })
  for (let first = PINS; first < PINS + others; first += 10) {
    const spec = { owner: peer('A'), min: 2, max: 2, allocations: [peer('A'), peer('C')] }
    replica.run({ type: 'pin-set', pins: Array.from({ length: 10 }, (_, n) => ({ cid: cidOf(first + n), ...spec })) })
  }
  const pinsetIndex = new PinsetIndex(new MemorySublevel())
  pinsetIndex.open(replica.tree, replica.state.applied.index)
  const time = { now: 0 }
  const asked: number[] = []
  const repairer = new Repairer({
    cell: {
      get tree() {
        return replica.tree
      },
      applied: 0,
      isLeader: true,
      read: async () => {},
      submit: async (request) => {
        const { changes, state } = replica.command(request as Body)
        pinsetIndex.update(
          changes.map(({ key }) => key),
          state.tree,
          state.applied.index,
        )
      },
      subscribe: () => () => {},
    },
    mesh: { self: peer('A'), isConnected: (peerId: string) => peerId !== peer('B') } as never,
    observer: {
      async statuses(found: readonly AgreedPin[]) {
        asked.push(found.length)
        return found.map(({ cid }) => ({ cid, copies: [{ ...SEEN, peerId: peer('A'), status: 'pinned' }] }))
      },
    } as unknown as Observer,
    pinsetIndex,
    proofs: { provenAt: () => undefined, badCopies: () => [] },
    policy: { enabled: true, rebalance: false, graceMs: 1, movesPerMinute },
    log: { debug: () => {} } as never,
    now: () => time.now,
  })
  const step = async (): Promise<number> => {
    await pinsetIndex.settled()
    time.now += 60_000
    repairer.watch()
    return repairer.step(signal)
  }
  const lost = (): number =>
    Array.from({ length: PINS }, (_, number) => holders(replica, number)).filter((names) => names!.includes('B')).length
  return { step, asked, lost, replica }
}

describe('pins: repair', () => {
  inFull.it('asks about no more pins than it may soon move, and comes to all of them', async () => {
    const { step, asked, lost, replica } = leader(10)
    await step()
    const left = [lost()]
    while (left.at(-1)! > 0 && left.length < 30) {
      expect(await step()).to.be.at.most(10)
      left.push(lost())
    }
    expect(left.at(-1)).to.equal(0)
    expect(Math.max(...asked)).to.equal(20)
    expect(holders(replica, 0)).to.match(/^A[CD]$/)
  })

  inFull.it('finds the pins of a lost member without going through all others', async () => {
    const { step, lost, replica } = leader(60, 2500)
    expect(pinCount(replica.tree)).to.equal(2600)
    for (let steps = 0; steps < 3; steps++) await step()
    expect(lost()).to.equal(0)
  })
})

describe('pins: repair of a holder that cannot store', () => {
  /** Only A has the pin, which is also allocated to B. @returns its holders after each change */
  async function follow(
    atOthers: object,
    { min = 2, minutes = 20, bytes = 900, roomAtMs = Infinity } = {},
  ): Promise<string[]> {
    const replica = cellOf('ABC')
    pin(replica, 0, { min, max: 2, allocations: [peer('A'), peer('B')] })
    const copyAt = (peerId: string) => ({
      ...SEEN,
      peerId,
      ...(peerId === peer('A') ? { status: 'pinned', bytes } : atOthers),
    })
    let now = 0
    const repairer = new Repairer({
      cell: {
        get tree() {
          return replica.tree
        },
        isLeader: true,
        submit: async (request: Body) => replica.command(request),
      },
      mesh: { self: peer('A'), isConnected: () => true },
      observer: {
        statuses: async (found: AgreedPin[]) =>
          found.map(({ cid, allocations }) => ({ cid, pinned: 1, copies: allocations.map(copyAt) })),
      },
      pinsetIndex: { isReady: true, find: () => [{ cid: cidOf(0), cursor: '' }] },
      proofs: { badCopies: () => [] },
      policy: { enabled: true, rebalance: false, graceMs: 120_000, movesPerMinute: 60 },
      now: () => now,
    } as never)
    const seen = ['AB']
    for (; now < minutes * 60_000; now += 60_000) {
      // A member has some room again once the pin has left it.
      for (const name of 'BC')
        replica.run(space(name, name === 'B' && now >= roomAtMs ? bytes : seen.at(-1)!.includes(name) ? 0 : 500))
      repairer.watch()
      if ((await repairer.step(signal)) > 0) seen.push(holders(replica, 0)!)
    }
    return seen
  }
  const failure = (code: string) => ({ status: 'pin_error', attempts: 1, reason: { code } })

  it('waits for the grace time, and tries each member once with a pin that fits nowhere', async () => {
    expect(await follow(failure('quota'), { minutes: 2 })).to.eql(['AB'])
    for (const min of [1, 2]) expect(await follow(failure('quota'), { min })).to.eql(['AB', 'AC'])
  })

  it('takes a large pin that fits nowhere from its holder, but not below the minimum, until there is room', async () => {
    const large = { min: 1, bytes: 5e6 }
    expect(await follow(failure('quota'), large)).to.eql(['AB', 'AC', 'A'])
    expect(await follow(failure('quota'), { ...large, roomAtMs: 900_000 })).to.eql(['AB', 'AC', 'A', 'AB'])
    expect(await follow(failure('quota'), { ...large, min: 2 })).to.eql(['AB', 'AC'])
    expect(await follow(failure('storage'), large)).to.eql(['AB', 'AC'])
  })

  it('moves neither a whole copy nor content that nobody sends', async () => {
    for (const copy of [{ status: 'pinned' }, failure('no_providers')]) expect(await follow(copy)).to.eql(['AB'])
  })
})
