// kad-dht dials more peers than a site or a node in low power may have, and its records miss some of the closest peers.
// Only the timing of its self-query has options.
// Tests: test/integration/mesh/network/patches.test.ts, test/integration/extras/files/public-peer-dht.test.ts
import { createHash } from 'node:crypto'
import type { AbortOptions, PeerId, PeerInfo } from '@libp2p/interface'
import type { KadDHT, KadDHTComponents, QueryEvent } from '@libp2p/kad-dht'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'

/** The table is first refreshed after one to two times this, so that nodes do not all refresh at once. */
const FIRST_REFRESH_MS = 60_000

/** The internals of kad-dht, which its types do not expose. */
interface Requests {
  sendRequest(to: PeerId, message: object, options: AbortOptions): AsyncIterable<QueryEvent>
}

/** One step of a lookup: asks a peer who is near `self`. libp2p is told of those that it names; none is dialled. */
export async function askForNeighbours(dht: KadDHT, self: PeerId, peer: PeerId, signal: AbortSignal): Promise<void> {
  const { network } = dht as unknown as { network: Requests }
  const question = { type: 'FIND_NODE', key: self.toMultihash().bytes }
  for await (const event of network.sendRequest(peer, question, { signal }))
    if (event.name === 'QUERY_ERROR') throw event.error
}

/**
 * kad-dht dials every peer that an answer names, to put it into its table. Here the table takes a peer once it is connected,
 * as in Go: a lookup still dials those that it asks.
 */
export function addOnlyConnectedPeers(dht: KadDHT, { connectionManager }: KadDHTComponents): KadDHT {
  const inner = dht as unknown as { onPeerConnect(peer: PeerInfo): Promise<void> }
  const add = inner.onPeerConnect.bind(inner)
  inner.onPeerConnect = async (peer) => {
    if (connectionManager.getConnections(peer.id).length > 0) await add(peer)
  }
  return dht
}

/** The internals of kad-dht's table refresh, which its types do not expose. */
interface Refresh {
  afterStart(): Promise<void>
  refreshTable(force: boolean): void
  /** kad-dht clears this timer when it stops. */
  refreshTimeoutId: NodeJS.Timeout
}

/** At its start kad-dht looks up its own key and random ones, and dials whom it asks. The random ones can wait. */
export function refreshingLater(dht: KadDHT, isLowPower = false): KadDHT {
  const { routingTableRefresh: refresh } = dht as unknown as { routingTableRefresh: Refresh }
  refresh.afterStart = async () => {
    if (isLowPower) return
    const ms = FIRST_REFRESH_MS * (1 + Math.random())
    refresh.refreshTimeoutId = setTimeout(() => refresh.refreshTable(true), ms)
  }
  return dht
}

/** The internals of kad-dht's two periodic lookups, which its types do not expose. */
interface Upkeep {
  peerRouting: { getClosestPeers(...args: unknown[]): AsyncIterable<QueryEvent> }
}

/** Each periodic lookup dials twenty peers. A node that skips them still finds everything through its connected peers. */
export function skipUpkeepWhile(dht: KadDHT, isSkipped: () => boolean): void {
  const { querySelf, routingTableRefresh } = dht as unknown as Record<'querySelf' | 'routingTableRefresh', Upkeep>
  for (const upkeep of [querySelf, routingTableRefresh]) {
    const { peerRouting } = upkeep
    upkeep.peerRouting = {
      async *getClosestPeers(...args) {
        if (!isSkipped()) yield* peerRouting.getClosestPeers(...args)
      },
    }
  }
}

/** A record goes to this many peers. Readers ask the same ones. */
const CLOSEST = 20
const MAX_ADDRESSES = 32
/** Strangers can name new peers without end, and many of them never answer. */
const REST_OF_LOOKUP = { requests: 60, atOnce: 3, ms: 20_000 }

/**
 * kad-dht asks a peer only if it is closer to the key than the peer that has named it. A record then misses some of the
 * closest peers, which go on serving the version before. Here the lookup goes on until all of them have been asked, as in Go.
 */
export function publishingToClosest(dht: KadDHT, { peerId }: KadDHTComponents): KadDHT {
  const inner = dht as unknown as { contentFetching: Upkeep } & Upkeep
  inner.contentFetching.peerRouting = Object.assign(Object.create(inner.peerRouting) as Upkeep['peerRouting'], {
    async *getClosestPeers(key: Uint8Array, options: AbortOptions): AsyncGenerator<QueryEvent> {
      const heard = await lookUpServers(dht, peerId, key, options)
      const path = { index: 0, queued: 0, running: 0, total: 0 }
      for (const { peer } of heard.filter(({ state }) => state === 'answered').slice(0, CLOSEST))
        yield { name: 'FINAL_PEER', type: 2, from: peerId, peer, path }
    },
  })
  return dht
}

interface Candidate {
  peer: PeerInfo
  distance: bigint
  state: 'named' | 'asked' | 'answered' | 'failed'
}

/** Runs such a lookup. @returns all peers that it has heard of, with the closest first */
export async function lookUpServers(
  dht: KadDHT,
  self: PeerId,
  key: Uint8Array,
  query: AbortOptions,
): Promise<Candidate[]> {
  const [{ network }, { signal }] = [dht as unknown as { network: Requests }, query]
  const [known, target] = [new Map<string, Candidate>(), positionOf(key)]
  function candidateOf(id: PeerId, multiaddrs: PeerInfo['multiaddrs'] = []): Candidate {
    const found = known.get(String(id))
    if (found !== undefined) return found
    const distance = positionOf(id.toMultihash().bytes) ^ target
    return known.set(String(id), { peer: { id, multiaddrs }, distance, state: 'named' }).get(String(id))!
  }
  async function note(events: AsyncIterable<QueryEvent>): Promise<void> {
    for await (const event of events) {
      if (event.name === 'QUERY_ERROR') candidateOf(event.from).state = 'failed'
      if (event.name !== 'PEER_RESPONSE') continue
      candidateOf(event.from).state = 'answered'
      for (const { id, multiaddrs } of event.closer.slice(0, CLOSEST))
        if (!id.equals(self)) candidateOf(id, multiaddrs.slice(0, MAX_ADDRESSES))
    }
  }
  const sort = (): Candidate[] => [...known.values()].sort((one, other) => Number(one.distance - other.distance))
  await note(dht.getClosestPeers(key, query))
  const timeout = AbortSignal.timeout(REST_OF_LOOKUP.ms)
  const options = { signal: signal === undefined ? timeout : anySignal([signal, timeout]) }
  let requests = 0
  async function askNext(): Promise<void> {
    const next = sort()
      .filter(({ state }) => state !== 'failed')
      .slice(0, CLOSEST)
      .find(({ state }) => state === 'named')
    if (next === undefined || options.signal.aborted || ++requests > REST_OF_LOOKUP.requests) return
    next.state = 'asked'
    await note(network.sendRequest(next.peer.id, { type: 'FIND_NODE', key }, options))
    await askNext()
  }
  await Promise.all(Array.from({ length: REST_OF_LOOKUP.atOnce }, askNext))
  signal?.throwIfAborted()
  return sort()
}

const positionOf = (bytes: Uint8Array): bigint => BigInt(`0x${createHash('sha256').update(bytes).digest('hex')}`)
