import { identify, identifyPush } from '@libp2p/identify'
import type { ConnectionEncrypter, ConnectionGater } from '@libp2p/interface'
import { ping } from '@libp2p/ping'
import type { Libp2pOptions } from 'libp2p'
import { MAX_LANES } from '../../../protocols/lane/constants.ts'
import type { AddressRanges } from './addresses/address-range.ts'
import { connectionLimit } from './connections/capacity.ts'
import type { LanePort } from './lanes/port.ts'
import * as limits from './limits.ts'
import { nodeMuxer } from './transport/muxer.ts'
import { coalescingTcp, type SocketHooks } from './patches/tcp.ts'
import type { NetworkConfig } from './types.ts'
import { boundedWebSockets } from './patches/web-sockets.ts'

type EncrypterFactory = NonNullable<Libp2pOptions['connectionEncrypters']>[number]

export interface OptionsInit {
  config: Pick<NetworkConfig, 'listen' | 'announce' | 'maxConnections'>
  encrypters: ((components: never) => ConnectionEncrypter)[]
  gater: ConnectionGater
  trusted: AddressRanges
  sockets?: SocketHooks
  lanes?: LanePort
}

/** The part of libp2p's configuration that no role changes: transports, limits, nothing public. */
export function libp2pOptions({ config, encrypters, gater, trusted, sockets, lanes }: OptionsInit) {
  // The listeners cannot change their limit later. The connection manager enforces the current one.
  const maxConnections = connectionLimit(config, true) + limits.MAX_PENDING
  return {
    start: false,
    addresses: { listen: config.listen },
    transports: [
      coalescingTcp(
        {
          backlog: 64,
          // The listener counts the sockets of lanes too, and they must not take the places of connections.
          maxConnections: maxConnections + MAX_LANES,
          inboundSocketInactivityTimeout: 120_000,
          outboundSocketInactivityTimeout: 120_000,
        },
        sockets,
        lanes,
      ),
      boundedWebSockets({ maxConnections, trusted }),
    ],
    connectionEncrypters: encrypters as EncrypterFactory[],
    streamMuxers: [nodeMuxer(lanes?.findLimit)] as NonNullable<Libp2pOptions['streamMuxers']>,
    connectionManager: {
      maxConnections: config.maxConnections,
      maxIncomingPendingConnections: limits.LIBP2P_MAX_PENDING,
      inboundConnectionThreshold: limits.LIBP2P_CONNECTION_THRESHOLD,
      inboundUpgradeTimeout: limits.UPGRADE_TIMEOUT_MS,
      inboundStreamProtocolNegotiationTimeout: limits.INBOUND_NEGOTIATION_TIMEOUT_MS,
      outboundStreamProtocolNegotiationTimeout: limits.OUTBOUND_NEGOTIATION_TIMEOUT_MS,
      maxParallelDials: 50,
      maxDialQueueLength: 500,
      maxPeerAddrsToDial: 2 * limits.MAX_ADDRESSES_PER_PEER,
      dialTimeout: limits.DIAL_TIMEOUT_MS,
      addressDialTimeout: limits.ADDRESS_DIAL_TIMEOUT_MS,
      reconnectRetries: 5,
      maxParallelReconnects: 5,
    },
    // See liveness.ts.
    connectionMonitor: { enabled: false },
    connectionGater: gater,
    peerStore: { maxAddressAge: limits.ADDRESS_AGE_MS, maxPeerAge: limits.ADDRESS_AGE_MS },
  } satisfies Libp2pOptions
}

/** The services of every role. */
export function baseServices() {
  return {
    identify: identify({ maxMessageSize: 8192, timeout: 5000, maxInboundStreams: 1 }),
    identifyPush: identifyPush({ maxMessageSize: 8192, concurrency: 8, debounce: 1000 }),
    // The DHT and people may ping at the same time, and a refused ping looks like a dead peer.
    ping: ping({ maxInboundStreams: 8, maxOutboundStreams: 8 }),
  }
}
