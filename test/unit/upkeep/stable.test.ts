import { expect } from 'chai'
import { LEASE_MS, leaseText } from '../../../node/stable/lease.ts'
import { endFinishedLeases } from '../../../node/stable/leases.ts'
import { askToStop } from '../../../node/stable/stop.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'

const NOW = 1_800_000_000_000
const NAMES = ['a', 'b', 'c']
const HEALTHY = {
  version: '1',
  uptimeSeconds: 1000,
  ready: true,
  reasons: [],
  cells: [{ leader: 'a', appliedIndex: 1, problem: null }],
  pins: { agreed: 0, pinned: 0, underWay: 0, failed: 0 },
  chain: { height: 1, problem: null },
}

/** A cell of three as `b` sees it. The chain lists `a`, which is its validator, and `b`. */
function cellOf(changes = {}) {
  const labels = { a: {}, b: {}, c: {} }
  const down = new Set()
  const listed = ['a', 'b'].map((name) => ({ peerId: name, name, isValidator: name === 'a', power: 1 }))
  const source = {
    self: { peerId: 'b', name: 'b', cell: 'home', role: 'full' },
    signal: new AbortController().signal,
    now: () => NOW,
    members: async () => NAMES.map((name) => ({ peerId: name, name, counts: 'voter', labels: { ...labels[name] } })),
    validators: async () => ({
      height: 1,
      operators: [{ cell: 'home', members: listed }],
      next: { validators: [listed[0]] },
    }),
    peers: async () => NAMES.map((name) => ({ peerId: name, name, cell: 'home', role: 'full' })),
    status: async (peerId) => (down.has(peerId) ? undefined : HEALTHY),
    pinStatuses: async () => ({ statuses: [], next: null }),
    label: async (peerId, key, value) => (labels[peerId] = value === null ? {} : { [key]: value }),
    ...changes,
  }
  const ask = (peer) => askToStop(source, { peer, allowPause: false, dryRun: false })
  const reasons = async (peer) => (await ask(peer)).missing.map(({ message }) => message).join()
  return { source, labels, down, ask, reasons }
}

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
