import type { AbortOptions, Connection, PeerId, PeerInfo, StreamHandler, StreamHandlerOptions } from '@libp2p/interface'
import type { KadDHT, KadDHTComponents, QueryEvent, Selectors, Validators } from '@libp2p/kad-dht'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import { sender, type DhtNamespace } from './dht-datastore.ts'

export interface DhtInit {
  meshId: string
  mode: 'server' | 'client'
  namespaces: Record<string, DhtNamespace>
  /** The table is not maintained, so the DHT costs nothing until a command looks something up. */
  isLowPower?: boolean | undefined
}

/** The number of peers that store a record. They are the peers closest to its key. */
export const BUCKET_SIZE = 20

/** The table is first refreshed after one to two times this, so that nodes do not all refresh at once. */
const FIRST_REFRESH_MS = 60_000
/** The longest delay of a timer. */
const NEVER_MS = 2 ** 31 - 1
/** A handshake this recent replaces a ping. */
const FRESH_MS = 10_000

export function dhtProtocol(meshId: string): string {
  return `/kairos/${meshId}/kad/1.0.0`
}

/** The mesh's own DHT: another mesh's nodes do not even speak its protocol. */
export async function dhtService(init: DhtInit): Promise<(components: KadDHTComponents) => KadDHT> {
  const { kadDHT } = await import('@libp2p/kad-dht')
  const create = kadDHT({
    protocol: dhtProtocol(init.meshId),
    clientMode: init.mode === 'client',
    kBucketSize: BUCKET_SIZE,
    alpha: 10,
    disjointPaths: 10,
    validators: validatorsOf(init.namespaces),
    selectors: selectorsOf(init.namespaces),
    // The default drops private addresses, which is most of what a private mesh has.
    peerInfoMapper: (peer) => peer,
    maxInboundStreams: 8,
    maxOutboundStreams: 32,
    incomingMessageTimeout: 5_000,
    datastorePrefix: '/dht',
    ...(init.isLowPower === true && {
      querySelfInterval: NEVER_MS,
      initialQuerySelfInterval: NEVER_MS,
      allowQueryWithZeroPeers: true,
    }),
  })
  return (components) =>
    refreshingLater(addOnlyConnectedPeers(create(withFewerPings(withSender(components))), components), init.isLowPower)
}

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
function addOnlyConnectedPeers(dht: KadDHT, { connectionManager }: KadDHTComponents): KadDHT {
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
function refreshingLater(dht: KadDHT, isLowPower = false): KadDHT {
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

/** The DHT pings a peer before its table takes it. One that has just finished a handshake has shown that it is there. */
export function withFewerPings(components: KadDHTComponents): KadDHTComponents {
  const ping = async (peer: PeerId, options?: AbortOptions): Promise<number> => {
    const isNew = components.connectionManager.getConnections(peer).some(isFresh)
    return isNew ? 0 : components.ping.ping(peer, options)
  }
  return Object.create(components, { ping: { value: { ping } } }) as KadDHTComponents
}

function isFresh({ status, timeline }: Connection): boolean {
  return status === 'open' && Math.abs(machineTime() - timeline.open) < FRESH_MS
}

/** Tells the datastore whose message is being handled. The wrapped objects are class instances and cannot be copied. */
function withSender(components: KadDHTComponents): KadDHTComponents {
  const { registrar } = components
  const handle = (protocol: string, handler: StreamHandler, options?: StreamHandlerOptions): Promise<void> =>
    registrar.handle(
      protocol,
      (stream, connection) => sender.run(connection.remotePeer.toString(), handler, stream, connection),
      options,
    )
  return Object.create(components, {
    registrar: { value: Object.create(registrar, { handle: { value: handle } }) },
  }) as KadDHTComponents
}

function validatorsOf(namespaces: Record<string, DhtNamespace>): Validators {
  const own = Object.entries(namespaces).map(([name, namespace]) => [name, namespace.validate] as const)
  return { ...Object.fromEntries(own), pk: refusePublicKeys }
}

function selectorsOf(namespaces: Record<string, DhtNamespace>): Selectors {
  const own = Object.entries(namespaces).map(([name, { sequence }]) => [name, highest(sequence)] as const)
  return { ...Object.fromEntries(own), pk: refusePublicKeys }
}

function highest(sequence: DhtNamespace['sequence']): Selectors[string] {
  return async (_key, values) => {
    const sequences = await Promise.all(values.map(sequence))
    return sequences.reduce((best, value, index) => (value > (sequences[best] ?? 0n) ? index : best), 0)
  }
}

/** kad-dht's built-in `pk` namespace would be free storage for anyone, and our peer ids already contain their keys. */
function refusePublicKeys(): never {
  throw new CodedError('E_DHT_NAMESPACE', 'this mesh keeps no public key records')
}
