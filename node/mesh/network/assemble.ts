import type { Stream } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CircuitRelayService } from '@libp2p/circuit-relay-v2'
import type { GossipSub } from '@libp2p/gossipsub'
import type { Identify } from '@libp2p/identify'
import type { KadDHT } from '@libp2p/kad-dht'
import type { ConnectionGater, Libp2p } from '@libp2p/interface'
import { createLibp2p, type Libp2pOptions } from 'libp2p'
import { ROLES } from '../../base/host/roles.ts'
import { cacheAddressBook, type AddressBook } from './patches/address-book.ts'
import type { AddressRanges } from './addresses/address-range.ts'
import { streamGate } from './connections/stream-gate.ts'
import { DhtDatastore } from './dht/dht-datastore.ts'
import { dhtService } from './dht/dht.ts'
import { encrypterOf } from './transport/encrypter.ts'
import { gossipService } from './gossip/gossip.ts'
import type { LanePort } from './lanes/port.ts'
import { LineLimits } from './transport/line-limits.ts'
import { baseServices, libp2pOptions } from './libp2p-options.ts'
import { gateAudiences, gateDht, gateGossip } from './patches/limit-gates.ts'
import { reusePeerIds } from './patches/libp2p.ts'
import { mdnsDiscovery } from './peers/mdns.ts'
import { PeerTraffic } from './peers/peer-traffic.ts'
import type { OwnAddresses } from './reach/own-addresses.ts'
import { relayServer, relayTransport } from './patches/relay.ts'
import type { SocketHooks } from './patches/tcp.ts'
import type { NetworkInit } from './types.ts'

export interface Parts {
  gater: ConnectionGater
  trusted: AddressRanges
  own: OwnAddresses
  sockets: SocketHooks
  /** The configured addresses on which the node cannot listen yet. */
  late: Set<string>
  /** Returns the peer's score in the ledger. */
  score(peerId: string): number
}

export type MeshLibp2p = Libp2p<{
  pubsub: GossipSub
  dht: KadDHT
  identify: Identify
  relay?: CircuitRelayService
  traffic: PeerTraffic
}>

/** Builds libp2p for a role: what the role does not use is not imported. */
export async function assembleLibp2p(
  init: NetworkInit,
  parts: Parts,
): Promise<{ libp2p: MeshLibp2p; datastore: DhtDatastore; addressBook: AddressBook }> {
  const { membership, config } = init
  const { isLowPower } = config
  const role = ROLES[init.role]
  const relays = config.relay.enabled !== false && role.relay !== 'none'
  const encrypters = [await encrypterOf(config.transport, membership.host)]
  // `/p2p-circuit` asks for a place at a relay, which reach/reservations.ts finds.
  const listen = config.listen.filter((address) => address !== '/p2p-circuit' && !parts.late.has(address))
  const [limits, addresses] = [new LineLimits(config.line), new WeakMap<Stream, Multiaddr | undefined>()]
  const findAddress = (stream: Stream): Multiaddr | undefined => {
    if (!addresses.has(stream))
      addresses.set(stream, libp2p.getConnections().find(({ streams }) => streams.includes(stream))?.remoteAddr)
    return addresses.get(stream)
  }
  const lanes: LanePort = {
    limits,
    findLimit: (direction, stream) => limits.find(direction, () => findAddress(stream)),
    traffic: new PeerTraffic(),
  }
  const base = libp2pOptions({ config: { ...config, listen }, encrypters, lanes, ...parts })
  const namespaces = init.dhtNamespaces ?? {}
  const datastore = new DhtDatastore(init.datastore, membership.self.peerId, namespaces, init.holds)
  await datastore.load()
  const options = {
    ...base,
    addresses: { listen, announceFilter: () => parts.own.all() },
    privateKey: init.privateKey,
    datastore,
    logger: init.logger,
    nodeInfo: { name: 'kairos', version: init.version, userAgent: init.userAgent },
    transports: [...base.transports, await relayTransport()],
    peerDiscovery: config.mdns ? [await mdnsDiscovery(membership.meshId)] : [],
    services: {
      traffic: () => lanes.traffic,
      lanes: () => lanes,
      ...baseServices(),
      pubsub: gossipService({
        topics: init.topics,
        trusted: parts.trusted,
        score: parts.score,
        isLowPower,
        nextSequence: init.nextSequence,
      }),
      dht: await dhtService({ meshId: membership.meshId, mode: role.dht, namespaces, isLowPower }),
      ...(relays ? { relay: await relayServer(config.relay) } : {}),
    },
  }
  const libp2p: MeshLibp2p = (await createLibp2p(options as unknown as Libp2pOptions)) as unknown as MeshLibp2p
  libp2p.use(streamGate(membership))
  gateGossip(libp2p.services.pubsub, membership)
  gateAudiences(libp2p.services.pubsub, membership, init.topics)
  gateDht(libp2p.services.dht, membership)
  parts.own.attach(libp2p)
  libp2p.services.traffic.attach(libp2p)
  reusePeerIds(libp2p)
  return { libp2p, datastore, addressBook: cacheAddressBook(libp2p.peerStore) }
}
