import { identify } from '@libp2p/identify'
import type { Libp2p, PrivateKey } from '@libp2p/interface'
import { kadDHT, type KadDHT, type KadDHTComponents } from '@libp2p/kad-dht'
import { ping } from '@libp2p/ping'
import { tcp } from '@libp2p/tcp'
import { tls } from '@libp2p/tls'
import { multiaddr, type Multiaddr } from '@multiformats/multiaddr'
import { MemoryDatastore } from 'datastore-core'
import { createLibp2p, type Libp2pOptions } from 'libp2p'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import {
  addOnlyConnectedPeers,
  componentsOf,
  meshNoise,
  nodeMuxer,
  publishingToClosest,
} from '../../../mesh/network/index.ts'
import type { IpfsConfig } from '../ipfs/index.ts'
import { ipnsRecords } from '../../../files/names/index.ts'
import { AddressRules } from './addresses.ts'
import { MAX_OUTBOUND } from './connections.ts'

/** Handshakes that are under way, in each direction. */
const MAX_PENDING = 32
/** Beyond this number, the peer store forgets the peers that are neither connected nor in the routing table. */
const MAX_KNOWN_PEERS = 1024

export type PeerConfig = IpfsConfig['peer']

/** The libp2p node that strangers meet. It shares no key, port, peer store or datastore with the node of the mesh. */
export interface Peer {
  libp2p: Libp2p
  /** Absent without bootstrap peers, so that a visitor cannot draw the peer into a DHT. */
  dht: KadDHT | undefined
  /** @throws {CodedError} E_PORT_TAKEN, E_LISTEN */
  start(): Promise<void>
  /** Empties what lookups and visitors have left in memory. */
  sweep(): Promise<void>
}

export async function createPeer(config: PeerConfig, privateKey: PrivateKey): Promise<Peer> {
  const rules = new AddressRules(config.bootstrap.map((text) => multiaddr(text)))
  const datastore = new MemoryDatastore()
  const maxConnections = config.max_connections + MAX_OUTBOUND + 2 * MAX_PENDING
  // libp2p would hold back a public listen address until AutoNAT has confirmed it.
  const announceFilter = (): Multiaddr[] => {
    const listening = componentsOf(libp2p)
      .transportManager.getAddrs()
      .filter((one) => rules.isInScope(one))
    const own =
      config.announce.length > 0 ? config.announce.filter((one) => rules.mayAnnounce(multiaddr(one))) : listening
    return own.map((one) => multiaddr(`${one}/p2p/${libp2p.peerId}`))
  }
  const libp2p: Libp2p<{ dht?: KadDHT }> = await createLibp2p({
    start: false,
    privateKey,
    datastore,
    nodeInfo: { name: 'kairos', version: '1', userAgent: 'kairos' },
    addresses: { listen: config.listen, announceFilter },
    transports: [tcp({ maxConnections })],
    connectionEncrypters: [meshNoise(), tls()],
    streamMuxers: [nodeMuxer()] as NonNullable<Libp2pOptions['streamMuxers']>,
    connectionManager: { maxConnections, maxIncomingPendingConnections: MAX_PENDING, maxParallelDials: MAX_PENDING },
    // Its ping would wait behind blocks, and end a slow download.
    connectionMonitor: { enabled: false },
    connectionGater: { denyDialMultiaddr: (address) => !rules.mayDial(address) },
    services: {
      identify: identify(),
      ping: ping(),
      ...(config.bootstrap.length > 0 && { dht: dhtClient(config.dht, rules) }),
    },
  })
  const start = async (): Promise<void> => {
    try {
      await libp2p.start()
    } catch (cause) {
      throw cannotListen(config, cause)
    }
  }
  return { libp2p, dht: libp2p.services.dht, start, sweep: () => sweep(libp2p, datastore) }
}

function dhtClient(protocol: string, rules: AddressRules): (components: KadDHTComponents) => KadDHT {
  const create = kadDHT({
    protocol,
    clientMode: true,
    validators: { ipns: ipnsRecords.validate },
    // The routing table then has at most 320 peers.
    prefixLength: 4,
    peerInfoMapper: (peer) => ({ ...peer, multiaddrs: peer.multiaddrs.filter((one) => rules.isInScope(one)) }),
  })
  return (components) => publishingToClosest(addOnlyConnectedPeers(create(components), components), components)
}

async function sweep(libp2p: Libp2p, datastore: MemoryDatastore): Promise<void> {
  // kad-dht keeps a copy of each record that it has sent, which a client never needs.
  for await (const key of datastore.queryKeys({ prefix: '/dht/record' })) await datastore.delete(key)
  const known = await libp2p.peerStore.all()
  if (known.length <= MAX_KNOWN_PEERS) return
  for (const { id, tags } of known)
    if (tags.size === 0 && libp2p.getConnections(id).length === 0) await libp2p.peerStore.delete(id)
}

function cannotListen({ listen }: PeerConfig, cause: unknown): CodedError {
  // oxlint-disable-next-line kairos/no-english-match -- the text is from Node
  const [reason = messageOf(cause)] = /listen E[A-Z]+:.*/.exec(messageOf(cause)) ?? []
  const code = reason.includes('EADDRINUSE') ? 'E_PORT_TAKEN' : 'E_LISTEN'
  const hint = 'choose another address with ipfs.peer.listen'
  return new CodedError(code, `the public peer cannot listen on ${listen.join(', ')}: ${reason}`, {
    hint,
    details:
      code === 'E_PORT_TAKEN' ? { kind: 'taken-address', subject: 'ipfs.peer.listen', values: [...listen] } : undefined,
    cause,
  })
}
