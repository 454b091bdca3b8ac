import type { Connection, Libp2p, Peer } from '@libp2p/interface'
import { memberId } from '../../../../protocols/shared/peer-id.ts'
import type { PeerStatus } from '../../../../protocols/status/index.ts'
import { unlessNotFound } from '../patches/address-book.ts'
import { hostOf, isRelayed } from '../addresses/address-range.ts'
import type { PeerMemory } from './peer-memory.ts'
import type { PeerTraffic, Traffic } from './peer-traffic.ts'
import type { Link, ListedMember, NetworkPeer, PeerCounts } from '../types.ts'

export interface PeersInit {
  libp2p: Libp2p<{ traffic: PeerTraffic }>
  memory: Pick<PeerMemory, 'all'>
  members(): ListedMember[]
  status(peerId: string): PeerStatus | undefined
  link(peerId: string): Link | undefined
  scores(): (peerId: string) => number
}

/** Returns one row for each connected or known member other than this node. */
export async function listPeers(init: PeersInit): Promise<NetworkPeer[]> {
  const { libp2p } = init
  const others = othersOf(init)
  // Do not list the whole address book: it holds thousands of peers from the DHT, and listing it empties its cache.
  const stored = await Promise.all(
    others.map(({ peerId }) => libp2p.peerStore.get(memberId(peerId)).catch(unlessNotFound)),
  )
  const score = init.scores()
  const remembered = new Map(init.memory.all().map(({ peerId, seen }) => [peerId, seen]))
  const open = Map.groupBy(libp2p.getConnections(), ({ remotePeer }) => remotePeer.toString())
  return others.map((member, at) =>
    row(member, {
      status: init.status(member.peerId),
      link: init.link(member.peerId),
      score: score(member.peerId),
      connections: open.get(member.peerId) ?? [],
      stored: stored[at],
      traffic: libp2p.services.traffic.of(member.peerId),
      rememberedAt: remembered.get(member.peerId),
    }),
  )
}

/** How many rows `listPeers` has, and how many of them are connected. */
export function countPeers(init: Pick<PeersInit, 'libp2p' | 'members'>): PeerCounts {
  const connected = new Set(init.libp2p.getPeers().map(String))
  const others = othersOf(init)
  return { connected: others.filter(({ peerId }) => connected.has(peerId)).length, known: others.length }
}

function othersOf({ libp2p, members }: Pick<PeersInit, 'libp2p' | 'members'>): ListedMember[] {
  const self = libp2p.peerId.toString()
  return members().filter(({ peerId }) => peerId !== self)
}

interface KnownPeer {
  status: PeerStatus | undefined
  link: Link | undefined
  score: number
  connections: Connection[]
  stored: Peer | undefined
  traffic: Traffic | undefined
  /** When the peer was last seen according to the store, which outlasts a restart. */
  rememberedAt: number | undefined
}

function row({ peerId, name, role, cell, allow }: ListedMember, known: KnownPeer): NetworkPeer {
  const { status, link, score, connections, stored, traffic } = known
  const seenAt = traffic?.heardAt ?? known.rememberedAt
  // A direct connection says more than a relayed one.
  const best = connections.find(({ direct }) => direct) ?? connections[0]
  const host = best && hostOf(best.remoteAddr)
  return {
    peerId,
    name,
    role,
    cell,
    ...(allow && { allow }),
    version: status?.version ?? null,
    connected: best !== undefined,
    direction: best?.direction ?? null,
    relayed: best !== undefined && isRelayed(best.remoteAddr),
    link: link?.kind ?? null,
    reachability: link?.reachability ?? 'unknown',
    addresses: stored?.addresses.map(({ multiaddr }) => multiaddr.toString()) ?? [],
    ...(host !== undefined && { host }),
    roundTripMs: best?.rtt ?? null,
    score,
    receivedBytes: traffic?.receivedBytes ?? 0,
    sentBytes: traffic?.sentBytes ?? 0,
    lastSeen: seenAt === undefined ? null : new Date(seenAt).toISOString(),
  }
}
