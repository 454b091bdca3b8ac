import type { EventEmitter } from 'node:events'
import type { ComponentLogger, ConnectionGater, Ed25519PrivateKey, Libp2p, PeerId } from '@libp2p/interface'
import type { GossipSub } from '@libp2p/gossipsub'
import type { Datastore } from 'interface-datastore'
import type { CID } from 'multiformats/cid'
import type { z } from 'zod'
import type { AdmissionHost, Member, Role } from '../../../protocols/admission/index.ts'
import type { PeerStatus } from '../../../protocols/status/index.ts'
import type { Verdict } from '../../../protocols/shared/verdict.ts'
import type { Scheduled } from '../../base/host/task.ts'
import type { linkKind, PeerRow, PingRow, reachability, ReachSummary } from './schemas.ts'
import type { Service } from '../../base/host/service.ts'
import type { Sublevel } from '../../base/storage/sublevel.ts'
import type { DhtNamespace, GossipMessage, TopicSpec } from '../../base/host/network-hooks.ts'
import type { ValueRecords } from './dht/value-records.ts'
import type { LineSettings } from './transport/line-limits.ts'

export type { GossipMessage, TopicSpec }

/** The `network` section of the configuration, as this module needs it. */
export interface NetworkConfig {
  listen: string[]
  announce: string[]
  bootstrap: string[]
  mdns: boolean
  upnp?: boolean
  /** The node keeps two peers, receives no gossip, and slows its timers down. */
  isLowPower?: boolean
  /** The operator's own address ranges, which get the looser limits. Loopback is always included. */
  allowRanges: string[]
  maxConnections: number
  line?: LineSettings
  transport: 'noise' | 'tls'
  relay: RelayConfig
}

export interface RelayConfig {
  /** False turns off both relaying for others and reserving a place at a relay. */
  enabled?: boolean
  maxReservations: number
  maxDurationMs: number
  maxDataBytes: number
}

/** What the network needs to know about the members of the mesh. `Membership` provides it. */
export interface NetworkMembers {
  readonly meshId: string
  readonly self: Member
  readonly host: AdmissionHost
  member(peerId: PeerId | string): Member | undefined
  limitOf(peerId: PeerId | string): readonly string[] | undefined
  members(): Member[]
  readonly former?: { cellOf(peerId: string): string | undefined }
  isRevoked(peerId: string, cell: string | undefined): boolean
}

export interface NetworkInit extends Scheduled {
  privateKey: Ed25519PrivateKey
  membership: NetworkMembers
  datastore: Datastore
  /** Bans, good peers and replay windows. */
  store: Pick<Sublevel, 'get' | 'put'>
  role: Role
  config: NetworkConfig
  topics: TopicSpec[]
  logger: ComponentLogger
  userAgent: string
  /** The software version, which is sent to peers. */
  version: string
  /** Names and CIDs of what this node's planes have reached. */
  heads?: () => Record<string, string>
  /** Record kinds that the DHT takes; without one it takes none. */
  dhtNamespaces?: Record<string, DhtNamespace>
  /** Whether a root's block is stored here. A root that is not stored is no longer announced. */
  holds?: (root: CID) => Promise<boolean>
  /** Resolves when the node speaks all its protocols. Dormant topics wait for it. */
  started?: Promise<void>
  /** Called with the verdict on each gossip message. */
  onVerdict?: (topic: string, verdict: Verdict) => void
  /** The machine's time, Unix milliseconds. */
  now?: () => number
  /** The latest time that it may be. It defaults to `now`. */
  latest?: () => number
  /** Numbers the messages of gossip. By default gossipsub does that. */
  nextSequence?: () => bigint
}

export interface Gater extends ConnectionGater {
  /** Whether so many peers of this IP address are banned that it is refused as a whole. */
  refusesHost(this: void, host: string): boolean
}

export type NetworkPeer = Omit<PeerRow, 'reportAgeSeconds'>

/**
 * - `public`: a member has dialled the node at a public address.
 * - `hidden`: members cannot dial the node, so they reach it through a relay.
 * - `local`: the node has only addresses of its machine or its LAN, and no member has failed to dial it there.
 * - `unknown`: no member has tried yet.
 */
export type Reachability = z.output<typeof reachability>

/** A `punched` link is a direct one that two hidden nodes opened through their routers. */
type LinkKind = z.output<typeof linkKind>

/** The best connection to a peer. */
export interface Link {
  kind: LinkKind
  /** Null until the first ping is answered. */
  roundTripMs: number | null
  /** What the peer says of itself. */
  reachability: Reachability
}

export type PortMappingState =
  | { state: 'searching' }
  | { state: 'mapped'; address: string }
  | { state: 'failed'; reason: string }

export type ListedMember = Pick<Member, 'peerId' | 'name' | 'role' | 'cell' | 'allow'>

export interface NetworkEvents {
  /** The mesh has become large. */
  large: []
  connected: [peer: { peerId: string }]
  disconnected: [peer: { peerId: string }]
  banned: [ban: { peerId: string; until: number; score: number }]
  /** A status exchange ended in a disconnect; `side` says who refused. */
  refused: [refusal: { peerId: string; code: string; side: 'local' | 'remote'; message: string }]
  status: [status: { peerId: string; status: PeerStatus }]
}

export interface Provider {
  peerId: string
  addresses: string[]
}

/** The peer ids of the full nodes of this node's cell, as the chain lists them. */
export interface OwnCell {
  members: readonly string[]
  validators: readonly string[]
}

export interface Network extends Service {
  /** Made but not started until `start`: register protocol handlers before. */
  readonly libp2p: Libp2p
  readonly pubsub: GossipSub
  readonly events: EventEmitter<NetworkEvents>
  /** Whether the node had remembered or configured peer addresses when it was created. */
  readonly knowsPeers: boolean
  /** Small values in the DHT of the mesh. */
  readonly records: Pick<ValueRecords, 'put' | 'get' | 'keepProvided'>
  /** Peer ids that two machines were seen to use at once. */
  readonly twins: string[]
  /** Connected peers that see this node's own key on two machines. */
  readonly ownTwinSeenBy: string[]
  /** Whether members can dial this node. */
  readonly reachability: Reachability
  /** The addresses that others should dial, best first, circuit addresses included. Each ends in this node's peer id. */
  addresses(): string[]
  /** The peer ids of the members at which this node has reserved a place. */
  relays(): string[]
  reachSummary(): ReachSummary
  /** The addresses of `network.listen` at which nobody can reach this node now. */
  missingAddresses(): Promise<string[]>
  /** Undefined unless `network.upnp` is set. */
  readonly portMapping: PortMappingState | undefined
  /** Whether the mesh is so large that light nodes talk only to their cell (docs/operate/network.md, "Large meshes"). */
  readonly isLarge: boolean
  /** @param cell - undefined says that the mesh is not large */
  setLarge(cell: OwnCell | undefined): void
  /** Names further members, which `peers` lists even when this node has never met them. */
  expectMembers(members: () => ListedMember[]): void
  /** @returns undefined while the peer is not connected */
  link(peerId: string): Link | undefined
  /** @throws {CodedError} E_GOSSIP_TOPIC unless the topic is in `topics`, or is one of them for another cell */
  publish(topic: string, data: Uint8Array): Promise<void>
  /**
   * @param target - a multiaddr or a peer id
   * @returns the id of the peer
   * @throws {CodedError} the other side's refusal, E_PEER_BANNED, E_ADDRESS_INVALID or E_DIAL_FAILED
   */
  connect(target: string, signal: AbortSignal): Promise<string>
  /** Connected and known members: all of them, or those of one role or cell. */
  peers(only?: { role?: string; cell?: string }): Promise<NetworkPeer[]>
  peerCounts(): PeerCounts
  status(peerId: string): PeerStatus | undefined
  /** Cuts all connections and refuses new ones, or ends that. It is for `kairos chaos`. */
  isolate(isIsolated: boolean): void
  /** The heads that optional features add to this node's status. */
  readonly ownHeads: Map<string, string>
  /** Tells all connected peers this node's status now, instead of within the next 30 s. */
  refreshStatus(): void
  /** Notes that a message came from a member, which may not be connected. */
  spoke(peerId: PeerId): void
  /** Takes points (> 0) from a peer's score for what one of our own protocols saw; −80 in all is a ban. */
  penalise(peerId: string, points: number): void
  /**
   * Tells the DHT that this node holds a content root. It never blocks: a node without peers announces the root when
   * peers connect.
   */
  provide(root: CID): void
  findProviders(root: CID, signal: AbortSignal): AsyncIterable<Provider>
}

/** Counts of the members other than this node. */
export interface PeerCounts {
  connected: number
  known: number
}

declare module '../../base/host/node-context.ts' {
  interface EarlyContext {
    network: Network
  }
  interface Operations {
    peers(): Promise<PeerRow[]>
    /** @param peer - its id or name, or an address */
    ping(peer: string, count: number, signal: AbortSignal): AsyncIterable<PingRow>
    connect(address: string, signal: AbortSignal): Promise<PeerRow>
  }
}
