import { randomBytes } from 'node:crypto'
import { EventEmitter } from 'node:events'
import type { GossipSub } from '@libp2p/gossipsub'
import type { PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import type { CID } from 'multiformats/cid'
import { refusalFrom } from '../../../protocols/admission/index.ts'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { PROTOCOL_VERSION, type PeerStatus } from '../../../protocols/status/index.ts'
import type { Service } from '../../base/host/service.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import type { AddressBook } from './patches/address-book.ts'
import { closeInbound } from './patches/connection-parts.ts'
import { AddressRanges, hostOf, LOOPBACK_RANGES, ownerOf } from './addresses/address-range.ts'
import { assembleLibp2p, type MeshLibp2p } from './assemble.ts'
import { loadBans, saveBans } from './peers/ban-store.ts'
import { connectionLimit, reservationLimit } from './connections/capacity.ts'
import { findAbsent, lateListener, startListening } from './connections/listen.ts'
import { joinTopics, ordinaryTopics, separateWindow } from './gossip/dormant-topics.ts'
import { inOwnCell } from './patches/limit-gates.ts'
import { offerToSites } from './patches/gossip-offers.ts'
import { FewPeers } from './peers/few-peers.ts'
import { createGater } from './connections/gater.ts'
import { INVALID_MESSAGE_WEIGHT, topicValidator } from './gossip/gossip.ts'
import { PeerScores } from './peers/peer-score.ts'
import type { DhtDatastore } from './dht/dht-datastore.ts'
import { dhtProtocol } from './dht/dht.ts'
import { askForNeighbours, skipUpkeepWhile } from './patches/kad-dht.ts'
import { DhtDiscovery } from './dht/dht-discovery.ts'
import { DIAL_TIMEOUT_MS } from './limits.ts'
import { PeerMemory } from './peers/peer-memory.ts'
import { peerStoreSweep } from './peers/peer-store-sweep.ts'
import { countPeers, listPeers } from './peers/peers.ts'
import { componentsOf, skipRedials } from './patches/libp2p.ts'
import { OwnAddresses } from './reach/own-addresses.ts'
import { Reach } from './reach/reach.ts'
import { hasPlaceFor } from './reach/relay-policy.ts'
import { destinationOf } from './addresses/read-address.ts'
import { Reconnect } from './connections/reconnect.ts'
import { recoveryServices } from './connections/recovery.ts'
import { limitReservations, releaseReservation, reservationsOf } from './patches/relay.ts'
import { ReplayWindow } from './gossip/replay-window.ts'
import { ProviderRecords } from './dht/provider-records.ts'
import type { ReachSummary } from './schemas.ts'
import { StatusService } from './status-service.ts'
import type { SocketHooks } from './patches/tcp.ts'
import { ValueRecords } from './dht/value-records.ts'
import type {
  Link,
  ListedMember,
  PortMappingState,
  Reachability,
  Network,
  NetworkEvents,
  NetworkInit,
  NetworkPeer,
  OwnCell,
  PeerCounts,
  Provider,
} from './types.ts'
import { LedgerShare, Watchdog } from './gossip/watchdog.ts'

const REPLAY_KEY = 'replay-windows'

/**
 * Builds the node's network: libp2p with its limits, gossip, DHT, relay as the role says. Nothing is listened on or
 * dialled before `start`.
 *
 * @throws {CodedError} if the storage fails
 */
export async function createNetwork(init: NetworkInit): Promise<Network> {
  const now = init.now ?? machineTime
  const ledger = new PeerScores(now, await loadBans(init.store))
  const share = new LedgerShare(ledger)
  const trusted = new AddressRanges([...LOOPBACK_RANGES, ...init.config.allowRanges])
  const memory = new PeerMemory(init.store)
  await memory.load()
  const replay = new ReplayWindow()
  const windows = await init.store.get(REPLAY_KEY)
  if (windows !== undefined) replay.restore(windows)
  let libp2p: MeshLibp2p | undefined
  let network: MeshNetwork | undefined
  const gater = createGater({
    trusted,
    ledger,
    now,
    isIsolated: () => network?.isIsolated === true,
    connections: (peerId) => libp2p?.getConnections(peerId) ?? [],
    reservations: () => reservationsOf(libp2p?.services.relay),
    hasPlaceFor: (peerId) => hasPlaceFor(init, peerId, [...reservationsOf(libp2p?.services.relay)], network?.isLarge),
  })
  const own = new OwnAddresses(init.config.announce)
  const sockets: SocketHooks = {
    localPort: (target) => network?.reach.localPort(target),
    portTaken: () => network?.reach.portTaken(),
    takesSocket: (bytes) => network?.reach.takesSocket(bytes) === true,
  }
  const late = new Set(await findAbsent(init.config.listen))
  const assembled = await assembleLibp2p(init, { gater, trusted, own, sockets, late, score: (id) => share.tell(id) })
  libp2p = assembled.libp2p
  network = new MeshNetwork(init, { ...assembled, own, late, ledger, share, memory, replay })
  return network
}

interface NetworkParts {
  libp2p: MeshLibp2p
  datastore: DhtDatastore
  addressBook: AddressBook
  own: OwnAddresses
  late: Set<string>
  ledger: PeerScores
  share: LedgerShare
  memory: PeerMemory
  replay: ReplayWindow
}

class MeshNetwork implements Network {
  readonly name = 'network'
  readonly libp2p: MeshLibp2p
  readonly events = new EventEmitter<NetworkEvents>()
  readonly knowsPeers: boolean
  readonly records: ValueRecords
  readonly reach: Reach
  isIsolated = false
  isLarge = false
  /** Distinguishes this run of the node from other runs with the same key. */
  readonly #run = randomBytes(8).toString('hex')
  readonly #init: NetworkInit
  readonly #made: NetworkParts
  readonly #now: () => number
  readonly #status: StatusService
  readonly ownHeads = new Map<string, string>()
  readonly #watchdog: Watchdog
  readonly #reconnect: Reconnect
  readonly #few: FewPeers
  readonly #roots: ProviderRecords
  /** In the order of their start. */
  readonly #parts: Service[]
  #expected = (): ListedMember[] => []
  #starting: Promise<void> | undefined
  #stopping: Promise<void> | undefined

  constructor(init: NetworkInit, made: NetworkParts) {
    const { libp2p, ledger, share, memory } = made
    const { logger, membership, scheduler } = init
    const shared = { libp2p, logger, scheduler, isLowPower: init.config.isLowPower }
    this.libp2p = libp2p
    this.knowsPeers = memory.all().length > 0 || init.config.bootstrap.length > 0
    this.records = new ValueRecords(libp2p, libp2p.services.dht, this.knowsPeers, made.datastore)
    this.#init = init
    this.#made = made
    this.#now = init.now ?? machineTime
    this.#status = new StatusService({
      ...shared,
      member: (peerId) => membership.member(peerId),
      own: () => this.#ownStatus(),
      onStatus: (peerId, status) => this.#onStatus(peerId, status),
      onRefused: (peerId, { side, refusal }) => this.events.emit('refused', { peerId, side, ...refusal }),
    })
    this.reach = new Reach({ ...init, libp2p, own: made.own, status: this.#status })
    this.#watchdog = new Watchdog({
      ...shared,
      pubsub: this.pubsub,
      share,
      ledger,
      connected: () => libp2p.getPeers().map(String),
      ban: (peerId, score) => this.#ban(peerId, score),
    })
    this.#reconnect = new Reconnect({
      ...shared,
      bootstrap: init.config.bootstrap,
      remembered: memory.all(),
      isSite: () => this.#isSite,
      isBanned: (peerId) => ledger.isBanned(peerId),
      isUnwanted: (peerId) => this.#isOtherSite(peerId) || membership.former?.cellOf(peerId) !== undefined,
      dial: (peerId, signal) => libp2p.dial(peerId, { signal }),
    })
    this.#roots = new ProviderRecords({
      ...shared,
      dht: libp2p.services.dht,
      meshId: membership.meshId,
      records: made.datastore,
    })
    this.#few = this.#createFewPeers()
    this.#parts = [...this.#inOrderOfStart(), this.#few, lateListener(libp2p, made.late, init)]
  }

  #createFewPeers(): FewPeers {
    skipUpkeepWhile(this.libp2p.services.dht, () => this.#isSite)
    skipRedials(this.libp2p, (peerId) => this.#isSite || this.#isOtherSite(peerId))
    offerToSites(this.pubsub, (peerId) => this.#isOtherSite(peerId))
    return new FewPeers({
      scheduler: this.#init.scheduler,
      libp2p: this.libp2p,
      keepsEpochs: (peerId) => ['full', 'witness'].includes(this.#init.membership.member(peerId)?.role ?? ''),
      relays: () => this.relays(),
      dial: (peerId) => this.connect(peerId, AbortSignal.timeout(DIAL_TIMEOUT_MS)),
    })
  }

  /** A node in low power has stricter rules of its own. */
  get #isSite(): boolean {
    return this.isLarge && this.#init.role === 'light' && this.#init.config.isLowPower !== true
  }

  /** The light nodes of a large mesh choose their own peers, so nobody remembers or redials them. */
  #isOtherSite(peerId: string): boolean {
    return this.isLarge && this.#init.membership.member(peerId)?.role === 'light'
  }

  setLarge(cell: OwnCell | undefined): void {
    const [wasLarge, wasSite] = [this.isLarge, this.#isSite]
    this.isLarge = cell !== undefined
    if (this.isLarge !== wasLarge) {
      const { config } = this.#init
      componentsOf(this.libp2p).connectionManager.setMaxConnections(connectionLimit(config, this.isLarge))
      limitReservations(this.libp2p.services.relay, reservationLimit(config.relay, this.isLarge))
    }
    this.#few.keepTo(this.#isSite ? cell : undefined)
    if (wasSite !== this.#isSite)
      for (const topic of ordinaryTopics(this.#init.topics)) this.pubsub[wasSite ? 'subscribe' : 'unsubscribe'](topic)
    if (this.isLarge && !wasLarge) this.events.emit('large')
  }

  #inOrderOfStart(): Service[] {
    const { libp2p } = this
    const { logger, membership } = this.#init
    const neighbourhood = new DhtDiscovery({
      scheduler: this.#init.scheduler,
      libp2p,
      logger,
      protocol: dhtProtocol(membership.meshId),
      ask: (peer, signal) => askForNeighbours(libp2p.services.dht, libp2p.peerId, peer, signal),
      wanted: () => this.#reconnect.wantsPeers(),
    })
    const sweep = peerStoreSweep(libp2p, this.#init)
    const recovery = recoveryServices({
      scheduler: this.#init.scheduler,
      libp2p,
      logger,
      membership,
      reconnect: this.#reconnect,
      relays: () => this.relays(),
      isLowPower: this.#init.config.isLowPower,
    })
    return [this.#status, this.reach, ...recovery, this.#watchdog, this.#roots, sweep, neighbourhood, this.#reconnect]
  }

  get twins(): string[] {
    return this.#status.twins
  }

  get ownTwinSeenBy(): string[] {
    return this.#status.ownTwinSeenBy
  }

  get pubsub(): GossipSub {
    return this.libp2p.services.pubsub
  }

  get reachability(): Reachability {
    return this.reach.reachability
  }

  addresses(): string[] {
    return this.libp2p.getMultiaddrs().map(String)
  }

  async missingAddresses(): Promise<string[]> {
    return [...new Set([...this.#made.late, ...(await findAbsent(this.#init.config.listen))])]
  }

  link(peerId: string): Link | undefined {
    return this.reach.link(peerId)
  }

  get portMapping(): PortMappingState | undefined {
    return this.reach.portMapping
  }

  reachSummary(): ReachSummary {
    return this.reach.summary(this.libp2p.services.relay?.reservations.size ?? 0)
  }

  expectMembers(members: () => ListedMember[]): void {
    this.#expected = members
  }

  relays(): string[] {
    return this.reach.relays()
  }

  async start(): Promise<void> {
    this.#starting = this.#start()
    await this.#starting
  }

  async #start(): Promise<void> {
    const { replay } = this.#made
    const now = this.#init.latest ?? this.#now
    for (const [index, spec] of this.#init.topics.entries()) {
      const validator = topicValidator(spec, {
        self: this.libp2p.peerId,
        replay: spec.beforeJoin === undefined && !spec.isManual ? replay : separateWindow(replay, index),
        now,
        onVerdict: this.#init.onVerdict,
        onFlood: (author) => this.penalise(author, -INVALID_MESSAGE_WEIGHT),
      })
      this.pubsub.topicValidators.set(spec.topic, validator)
    }
    this.libp2p.addEventListener('peer:connect', ({ detail }) => {
      this.#watchdog.alert()
      this.events.emit('connected', { peerId: detail.toString() })
    })
    this.libp2p.addEventListener('peer:disconnect', ({ detail }) => {
      releaseReservation(this.libp2p.services.relay, detail)
      this.#watchdog.left(detail.toString())
      this.events.emit('disconnected', { peerId: detail.toString() })
    })
    const [status, ...later] = this.#parts
    const steps = [
      () => status?.start(),
      () => this.reach.prepare(),
      () => startListening(this.libp2p, this.#init.config.listen),
      () => joinTopics(this.pubsub, this.#init, (error) => this.#logFailure('join a gossip topic', error)),
      ...later.map((part) => () => part.start()),
    ]
    for (const step of steps) {
      if (this.#stopping !== undefined) throw new CodedError('E_STOPPING', 'the node is stopping')
      await step()
    }
  }

  async stop(): Promise<void> {
    this.#stopping ??= this.#stop()
    await this.#stopping
  }

  async publish(topic: string, data: Uint8Array): Promise<void> {
    const own = inOwnCell(topic, this.#init.membership)
    if (!this.#init.topics.some((spec) => spec.topic === own)) {
      throw new CodedError('E_GOSSIP_TOPIC', `${topic} is not a topic of this mesh`)
    }
    await this.pubsub.publish(topic, data)
  }

  async connect(target: string, signal: AbortSignal): Promise<string> {
    const destination = destinationOf(target)
    const peerId = 'multihash' in destination ? destination.toString() : undefined
    if (peerId !== undefined && this.#made.ledger.isBanned(peerId)) {
      throw new CodedError('E_PEER_BANNED', `${peerId} is banned by this node`, {
        hint: 'the ban expires automatically',
      })
    }
    try {
      const connection = await this.libp2p.dial(destination, { signal })
      return connection.remotePeer.toString()
    } catch (cause) {
      throw (
        refusalFrom(cause) ??
        new CodedError('E_DIAL_FAILED', `${target} was not reached: ${messageOf(cause)}`, {
          hint: 'check that the node is running and that the address belongs to it',
          cause,
        })
      )
    }
  }

  peers({ role, cell }: { role?: string; cell?: string } = {}): Promise<NetworkPeer[]> {
    return listPeers({
      ...this.#made,
      members: () =>
        this.#members().filter((one) => one.role === (role ?? one.role) && one.cell === (cell ?? one.cell)),
      status: (peerId) => this.#status.latest(peerId),
      link: (peerId) => this.link(peerId),
      scores: () => this.#watchdog.scores(),
    })
  }

  peerCounts(): PeerCounts {
    return countPeers({ libp2p: this.libp2p, members: () => this.#members() })
  }

  status(peerId: string): PeerStatus | undefined {
    return this.#status.latest(peerId)
  }

  refreshStatus(): void {
    this.#status.refresh()
  }

  isolate(isIsolated: boolean): void {
    this.isIsolated = isIsolated
    if (!isIsolated) return this.#reconnect.hurry()
    for (const connection of this.libp2p.getConnections()) connection.abort(new CodedError('E_ABORTED', 'isolated'))
  }

  penalise(peerId: string, points: number): void {
    this.#made.ledger.penalise(peerId, points)
    this.#watchdog.alert()
  }

  provide(root: CID): void {
    if (this.#init.config.isLowPower !== true) this.#roots.provide(root)
  }

  findProviders(root: CID, signal: AbortSignal): AsyncIterable<Provider> {
    return this.#roots.find(root, signal)
  }

  #members(): ListedMember[] {
    const { membership } = this.#init
    const met = membership.members()
    const known = new Set(met.map(({ peerId }) => peerId))
    return [
      ...met,
      ...this.#expected().filter(({ peerId, cell }) => !known.has(peerId) && !membership.isRevoked(peerId, cell)),
    ]
  }

  #ownStatus(): PeerStatus {
    const { cell, name } = this.#init.membership.self
    const { role, version } = this.#init
    const power = this.#init.config.isLowPower === true && { power: 'low' }
    const given = { ...Object.fromEntries(this.ownHeads), ...this.#init.heads?.() }
    const heads = { ...given, ...power, run: this.#run, reach: this.reachability }
    return { role, cell, name, version, protocolVersion: PROTOCOL_VERSION, heads, time: this.#now() }
  }

  #onStatus(peerId: string, status: PeerStatus): void {
    this.events.emit('status', { peerId, status })
    this.reach.changed()
    if (this.#isOtherSite(peerId)) return
    void this.#remember(peerIdFromString(peerId)).catch((error: unknown) => this.#logFailure('remember a peer', error))
  }

  /** Notes that a message came from a member, which may not be connected. */
  spoke(peerId: PeerId): void {
    this.#reconnect.spoke(peerId)
  }

  async #remember(peerId: PeerId): Promise<void> {
    const { memory } = this.#made
    const { addresses } = await this.libp2p.peerStore.get(peerId)
    memory.remember({
      peerId: peerId.toString(),
      addresses: addresses.map((address) => address.multiaddr.toString()),
      seen: this.#now(),
    })
    this.#reconnect.keep(peerId)
    await memory.saveSoon()
  }

  #ban(peerId: string, score: number): void {
    const { ledger, memory } = this.#made
    const connections = this.libp2p.getConnections(peerIdFromString(peerId))
    const host = connections.map(({ remoteAddr }) => hostOf(remoteAddr)).find((found) => found !== undefined)
    const { until } = ledger.ban(peerId, host === undefined ? undefined : ownerOf(host))
    memory.forget(peerId)
    for (const connection of connections) connection.abort(new CodedError('E_PEER_BANNED', 'banned for its score'))
    this.events.emit('banned', { peerId, until, score })
    void saveBans(this.#init.store, ledger.bans()).catch((error: unknown) => this.#logFailure('save bans', error))
  }

  async #stop(): Promise<void> {
    // libp2p cannot stop while it is starting, and would keep listening.
    await this.#starting?.catch(() => undefined)
    const { addressBook, memory, replay } = this.#made
    const steps = [
      ...this.#parts.toReversed().map((part) => () => part.stop()),
      // A peer redials at once, and would take the end of that new connection for a crash.
      () => void (this.isIsolated = true),
      () => closeInbound(this.libp2p),
      () => this.libp2p.stop(),
      // A stop that has failed early leaves the listeners open.
      () => this.libp2p.unlisten(componentsOf(this.libp2p).transportManager.getAddrs()),
      () => addressBook.flush(),
      () => memory.save(),
      () => this.#init.store.put(REPLAY_KEY, replay.save(), { sync: false }),
    ]
    // On a full disk some parts cannot stop cleanly. The others must still stop.
    const failures: unknown[] = []
    for (const step of steps) {
      try {
        await step()
      } catch (error) {
        failures.push(error)
      }
    }
    this.events.removeAllListeners()
    if (failures.length > 0) throw failures[0]
  }

  #logFailure(what: string, error: unknown): void {
    this.#init.logger.forComponent('kairos:network').error('could not %s: %s', what, messageOf(error))
  }
}
