import type { PeerRow } from '../../node/operations.ts'

/** Of ten operators, the one called `home` among them. */
export function manyPeers(count: number): PeerRow[] {
  return Array.from({ length: count }, (_, k) => ({
    peerId: `peer-${k}`,
    name: `node-${k}`,
    role: 'full',
    cell: k % 10 === 0 ? 'home' : `operator-${k % 10}`,
    version: '0.1.0',
    connected: true,
    direction: 'inbound',
    relayed: false,
    link: 'direct',
    reachability: 'local',
    addresses: [],
    roundTripMs: k,
    score: 0,
    reportAgeSeconds: null,
  }))
}
