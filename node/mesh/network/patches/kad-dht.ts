import type { AbortOptions, PeerId, PeerInfo } from '@libp2p/interface'
import type { KadDHT, KadDHTComponents, QueryEvent } from '@libp2p/kad-dht'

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
