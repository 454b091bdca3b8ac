import { mock } from 'node:test'
import { setTimeout as delay, setImmediate } from 'node:timers/promises'
import { expect } from 'chai'
import * as fc from 'fast-check'
import { hasRestarted, LEASE_MS, leaseOf, leaseText } from '../../../../../node/extras/ops/maintenance/lease.ts'
import { endFinishedLeases, takeLease } from '../../../../../node/extras/ops/maintenance/leases.ts'
import { askToStop, releaseLease } from '../../../../../node/extras/ops/maintenance/stop.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { rounds, SEED } from '../../../../helpers/seeds.ts'
import { cellOf, HEALTHY, NAMES, NOW } from '../../../../helpers/stop-source.ts'

describe('the question whether a node can be stopped', () => {
  it('is answered with a lease, which keeps others from stopping', async () => {
    const { ask, reasons } = cellOf()
    expect(await ask('b')).to.include({ isStable: true, leaseUntil: new Date(NOW + LEASE_MS).toISOString() })
    expect(await reasons('c')).to.include('b has the lease')
  })

  it('is refused without a quorum, also for a member that the chain does not list', async () => {
    const { reasons } = cellOf({ members: () => Promise.reject(new CodedError('E_NO_QUORUM', 'no leader')) })
    for (const name of NAMES) expect(await reasons(name)).to.include('has no quorum')
  })

  it('is refused by a node that can check neither pins nor leases', async () => {
    const light = cellOf({ self: { peerId: 'l', name: 'l', cell: 'home', role: 'light' } })
    for (const name of ['b', 'c']) expect(await light.reasons(name)).to.include('only a full node of cell home')
    expect(await light.ask('l')).to.include({ isStable: true })
    const stranger = cellOf({ self: { peerId: 's', name: 's', cell: 'away', role: 'light' } })
    expect(await stranger.reasons('c')).to.include('only a full node of cell home')
    expect((await stranger.ask('b')).notes[0]).to.include('only advice')
  })

  it('does not trust the counts of a member that still compares its pins with its disk', async () => {
    const counts = { agreed: 2000, pinned: 2000, underWay: 0, failed: 0 }
    const copies = [
      { peerId: 'a', status: 'pin_error' },
      { peerId: 'c', status: 'pinned' },
    ]
    const reasonsIf = (doubt: object) => {
      const { source, reasons } = cellOf({
        status: async (peerId) => ({ ...HEALTHY, pins: { ...counts, ...(peerId === 'a' && doubt) } }),
        pins: async () => ({ pins: [{ cid: 'x', replicationMin: 2, allocations: ['a', 'c'] }], next: null }),
        pinStatuses: async () => ({ statuses: [{ cid: 'x', replicationMin: 2, copies }], next: null }),
      })
      const { members } = source
      source.members = async () => (await members()).map((member) => ({ ...member, copies: 2000 }))
      return reasons('c')
    }
    expect(await reasonsIf({})).to.equal('')
    expect(await reasonsIf({ isChecking: true })).to.include('no other running member has a whole copy of the pin x')
  })

  it('is refused if the only holder of a pin did not say that it holds it', async () => {
    const statuses = [
      { cid: 'x', replicationMin: 1, copies: [{ peerId: 'c', status: 'pin_queued', reason: { code: 'unreachable' } }] },
    ]
    const { reasons } = cellOf({ pinStatuses: async () => ({ statuses, next: null }) })
    expect(await reasons('c')).to.include('c holds the only copy of the pin x')
  })

  for (const hadLease of [false, true])
    it(`is refused if a member fails during the checks, and ${hadLease ? 'keeps an earlier' : 'leaves no'} lease`, async () => {
      const { source, labels, down, ask, reasons } = cellOf()
      if (hadLease) await ask('b')
      source.pinStatuses = async () => {
        down.add('c')
        return { statuses: [], next: null }
      }
      expect(await reasons('b')).to.include('c does not answer')
      expect('stopping' in labels.b).to.equal(hadLease)
    })

  it('keeps a new lease when an old view shows one that has expired', async () => {
    const { source, labels, ask } = cellOf()
    labels.b = { stopping: leaseText({ untilMs: NOW - 1, uptimeMs: 0 }) }
    const old = await source.members()
    await ask('b')
    expect(await endFinishedLeases(source, old)).to.have.length(1)
    expect(labels.b).to.have.keys('stopping')
  })
})

describe('callers that ask at the same time', () => {
  /** The steps with which a caller takes the lease after its turn has expired. */
  async function askOutOfTurn({ members, label }, peer) {
    const holders = async () => (await members()).filter(({ labels }) => labels.stopping).map(({ name }) => name)
    const before = await holders()
    if (before.some((name) => name !== peer)) return false
    await label(peer, 'stopping', leaseText({ untilMs: NOW + LEASE_MS, uptimeMs: 1_000_000 }))
    if ((await holders()).every((name) => name === peer)) return true
    if (!before.includes(peer)) await label(peer, 'stopping', null)
    return false
  }
  const askInTurn = async (source, peer) =>
    (await askToStop(source, { peer, allowPause: false, dryRun: false })).isStable

  /** Lets the callers read and write labels in the order of the schedule. @returns the nodes that got a yes */
  async function race(callers, schedule, { source, labels } = cellOf()) {
    const waiting = new Map()
    const gated =
      (at, call) =>
      async (...args) => {
        await new Promise((resolve) => waiting.set(at, resolve))
        return call(...args)
      }
    let isOver = false
    const answers = Promise.all(
      callers.map(([ask, peer], at) =>
        ask({ ...source, members: gated(at, source.members), label: gated(at, source.label) }, peer),
      ),
    ).finally(() => (isOver = true))
    for (const order = [...schedule]; !isOver;) {
      await (waiting.size === 0 ? delay(1) : setImmediate())
      const at = order.shift() ?? [...waiting.keys()][0]
      waiting.get(at)?.()
      waiting.delete(at)
    }
    const granted = new Set((await answers).flatMap((isYes, at) => (isYes ? [callers[at][1]] : [])))
    expect(granted.size).to.be.at.most(1)
    for (const peer of granted) expect(labels[peer]).to.have.keys('stopping')
    return [...granted]
  }
  const THREE = ['b', 'b', 'c'].map((peer) => [askInTurn, peer])
  const schedules = (callers) => fc.array(fc.nat(callers - 1), { minLength: 30, maxLength: 60 })
  async function check(callers, cell = () => undefined) {
    const drawn = await fc.sample(schedules(callers.length), { seed: SEED, numRuns: rounds(300) })
    return Promise.all(drawn.map((schedule) => race(callers, schedule, cell())))
  }

  it('keep the first yes when all have surveyed before it', async () => {
    expect(await race(THREE, [0, 1, 2, ...Array(8).fill(0), 1, 2, 1, 1, 2])).to.eql(['b'])
  })

  it('do not rely on the lease of a caller that may still withdraw it', async () => {
    const { source, labels, ask, reasons } = cellOf()
    const [checking, failing] = [Promise.withResolvers(), Promise.withResolvers()]
    let second
    /** Runs `between` before the survey that follows the taking of the lease. */
    const askWith = (between, changes = {}) => {
      let hasLease = false
      const label = (peerId, key, value) => ((hasLease ||= key === 'stopping'), source.label(peerId, key, value))
      let isFirst = true
      const members = async () => {
        if (hasLease && isFirst && Object.keys(labels.b).length === 1) await ((isFirst = false), between())
        return source.members()
      }
      return askToStop({ ...source, label, members, ...changes }, { peer: 'b', allowPause: false, dryRun: false })
    }
    const first = await askWith(async () => {
      await releaseLease(source, 'b')
      let isDown = false
      const status = async (peerId) => (isDown && peerId === 'a' ? undefined : source.status(peerId))
      const fail = () => ((isDown = true), checking.resolve(), failing.promise)
      second = askWith(fail, { status, now: () => NOW + 1 })
      await checking.promise
    })
    failing.resolve()
    expect([first.isStable, (await second).isStable]).to.eql([true, false])
    expect(await reasons('c')).to.include('b has the lease')
    expect(await ask('b')).to.include({ isStable: true })
  })

  it('renew a lease whose node has restarted during the checks', async () => {
    const { source, labels, ask, reasons } = cellOf()
    const { status } = source
    source.status = async (peerId) => ({
      ...(await status(peerId)),
      ...(labels[peerId].stopping && { uptimeSeconds: 1 }),
    })
    expect(await ask('b')).to.include({ isStable: true })
    expect(await reasons('c')).to.include('b has the lease')
  })

  it('do not finish a new lease by overwriting it with what they saw before a restart', async () => {
    const { source, labels } = cellOf()
    labels.b.stopping = leaseText({ untilMs: NOW + LEASE_MS, uptimeMs: 1000 })
    await takeLease(source, { peerId: 'b', status: { startedAt: NOW - 1_000_000 } })
    expect(hasRestarted(leaseOf(labels.b.stopping), NOW - 1000)).to.equal(false)
  })

  it('renew a lease that has expired during the checks', async () => {
    const cell = cellOf()
    cell.source.now = () => (Object.keys(cell.labels.b).join() === 'stopping' ? (now = NOW + LEASE_MS) : now)
    let now = NOW
    expect(await cell.ask('b')).to.include({ leaseUntil: new Date(NOW + 2 * LEASE_MS).toISOString() })
  })

  it('get a yes for exactly one node in any order', async () => {
    expect((await check(THREE)).flat()).to.have.length(rounds(300))
  })

  inFull.it('do not lose a new lease to a member that ends the expired one', async () => {
    const expired = () => {
      const cell = cellOf()
      cell.labels.b.stopping = leaseText({ untilMs: NOW - 1, uptimeMs: 0 })
      return cell
    }
    const sweep = async (source) => void (await endFinishedLeases(source, await source.members()))
    expect((await check([[sweep], ...THREE.slice(1)], expired)).flat()).to.not.eql([])
  })

  inFull.it('exclude a caller whose turn has expired, and are excluded by it', async () => {
    const granted = await check([...THREE.slice(0, 2), [askOutOfTurn, 'c']])
    expect([...new Set(granted.flat())]).to.have.members(['b', 'c'])
  })

  it('ignore and remove the turn of a caller that has died', async () => {
    const { labels, ask } = cellOf()
    labels.c['stopping.turn.0'] = new Date(NOW).toISOString()
    expect(await ask('b')).to.include({ isStable: true })
    expect(labels.c).to.eql({})
  })
})

describe('a change of validators that is under way', () => {
  const powers = (given) => Object.entries(given).map(([peerId, power]) => ({ peerId, name: peerId, power }))
  /** The cell beside another operator, whose one validator has half of the power. */
  const chainOf = (listed, next, pending) => ({
    height: 1,
    total: 12,
    policy: { epochMs: 1000, idleEpochMs: 1000 },
    operators: [
      { cell: 'home', members: powers(listed).map((one) => ({ ...one, isValidator: one.peerId in next })) },
      { cell: 'away', members: [{ peerId: 'x', name: 'x', power: 6, isValidator: true }] },
    ],
    next: { validators: powers({ ...next, x: 6 }) },
    pending,
  })
  const WITHOUT_A = { b: 3, c: 3 }
  /** The chain stands still, so a hand-over lasts until its deadline, which a fast clock brings near. */
  async function reasonsAt(chain) {
    let time = 0
    const now = mock.method(performance, 'now', () => (time += 60_000))
    return cellOf({ validators: async () => chain })
      .reasons('a')
      .finally(() => now.mock.restore())
  }

  it('needs a validator for one more epoch after its cell has stopped listing it', async () => {
    expect(await reasonsAt(chainOf({ b: 0, c: 0 }, WITHOUT_A))).to.include('needs the vote of a')
    expect(await reasonsAt(chainOf(WITHOUT_A, WITHOUT_A))).to.equal('')
  })

  it('needs a node that an attestation in flight makes a validator', async () => {
    const chain = chainOf(WITHOUT_A, WITHOUT_A, { sets: [powers({ a: 6, x: 6 })], attested: 2, landed: 1 })
    expect(await reasonsAt(chain)).to.include('needs the vote of a')
  })

  inFull.it('ends a hand-over only when the heirs have the last epoch of the node', async () => {
    let [decided, fetched] = [1, 1]
    const cell = cellOf({
      validators: async () => ({ ...chainOf(WITHOUT_A, WITHOUT_A), height: decided }),
      unlist: async () => (decided = 5),
      async status(peerId) {
        if (peerId === 'c' && fetched < decided) fetched += 1
        return { ...HEALTHY, chain: { height: peerId === 'c' ? fetched : decided, problem: null } }
      },
    })
    expect(await cell.ask('a')).to.include({ isStable: true })
    expect(fetched).to.equal(5)
  })

  inFull.it('ends a hand-over only when the earlier attestations are on the chain', async () => {
    let landed = 0
    const validators = async () => chainOf(WITHOUT_A, WITHOUT_A, { sets: [], attested: 4, landed: ++landed })
    expect(await cellOf({ validators }).ask('a')).to.include({ isStable: true })
    expect(landed).to.be.above(4)
  })
})
