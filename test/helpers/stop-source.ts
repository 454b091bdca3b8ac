import { askToStop } from '../../node/extras/ops/maintenance/stop.ts'

export const NOW = 1_800_000_000_000
export const NAMES = ['a', 'b', 'c']
export const HEALTHY = {
  version: '1',
  uptimeSeconds: 1000,
  ready: true,
  reasons: [],
  cells: [{ leader: 'a', appliedIndex: 1, problem: null }],
  pins: { agreed: 0, pinned: 0, underWay: 0, failed: 0 },
  chain: { height: 1, problem: null },
}

/** A cell of three as `b` sees it. The chain lists `a`, which is its validator, and `b`. */
export function cellOf(changes = {}) {
  const labels = { a: {}, b: {}, c: {} }
  const down = new Set()
  const listed = ['a', 'b'].map((name) => ({
    peerId: name,
    name,
    isValidator: name === 'a',
    power: name === 'a' ? 1 : 0,
  }))
  const source = {
    self: { peerId: 'b', name: 'b', cell: 'home', role: 'full' },
    signal: new AbortController().signal,
    now: () => NOW,
    members: async () => NAMES.map((name) => ({ peerId: name, name, counts: 'voter', labels: { ...labels[name] } })),
    validators: async () => ({
      height: 1,
      total: 1,
      policy: { epochMs: 1000 },
      operators: [{ cell: 'home', members: listed }],
      next: { validators: [listed[0]] },
    }),
    peers: async () => NAMES.map((name) => ({ peerId: name, name, cell: 'home', role: 'full' })),
    status: async (peerId) => (down.has(peerId) ? undefined : HEALTHY),
    pinStatuses: async () => ({ statuses: [], next: null }),
    unlist: async () => {},
    label: async (peerId, key, value) => (value === null ? delete labels[peerId][key] : (labels[peerId][key] = value)),
    ...changes,
  }
  const ask = (peer) => askToStop(source, { peer, allowPause: false, dryRun: false })
  const reasons = async (peer) => (await ask(peer)).missing.map(({ message }) => message).join()
  return { source, labels, down, ask, reasons }
}
