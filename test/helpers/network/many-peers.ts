import { overviewOfPeers } from '../../../node/mesh/network/peers/peer-pages.ts'
import type { PeerRow } from '../../../node/app/start/operations.ts'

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

export const OVERVIEW = /\/api\/v1\/peers\/overview/

/** What a node with these peers answers at this URL. */
export function overviewAt(url: string, peers: ReturnType<typeof manyPeers>) {
  const { searchParams } = new URL(url)
  return overviewOfPeers(peers, { search: searchParams.get('search') ?? '', limit: Number(searchParams.get('limit')) })
}
