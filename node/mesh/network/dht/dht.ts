import type { StreamHandler, StreamHandlerOptions } from '@libp2p/interface'
import type { KadDHT, KadDHTComponents, Selectors, Validators } from '@libp2p/kad-dht'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { addOnlyConnectedPeers, refreshingLater } from '../patches/kad-dht.ts'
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

/** The longest delay of a timer. */
const NEVER_MS = 2 ** 31 - 1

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
    refreshingLater(addOnlyConnectedPeers(create(withSender(components)), components), init.isLowPower)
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
