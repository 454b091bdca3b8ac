import { setMaxListeners, type Connection, type IdentifyResult, type Libp2p, type PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { memberId } from '../../../../protocols/shared/peer-id.ts'
import type { Service } from '../../../base/host/service.ts'
import { hostOf, isRelayed } from '../addresses/address-range.ts'
import { scopeOf, withoutPeer } from '../addresses/address-scope.ts'
import { HOP_PROTOCOL } from '../limits.ts'
import type { ReachSummary } from '../schemas.ts'
import type { StatusService } from '../status-service.ts'
import type { SocketHooks } from '../patches/tcp.ts'
import type { Link, NetworkInit, PortMappingState, Reachability } from '../types.ts'
import { ticker, type Scheduled, type Task } from '../../../base/host/task.ts'
import { DialBack } from './dial-back.ts'
import { raceDials } from './dial-race.ts'
import { choosePunchPort, DCUTR_PROTOCOL, HolePunch } from './hole-punch.ts'
import type { OwnAddresses } from './own-addresses.ts'
import type { PortMapping } from './port-mapping.ts'
import { Probes } from './probes.ts'
import { relaysFor } from './relay-policy.ts'
import { loadPortMapping } from './load-port-mapping.ts'
import { Reservations, type RelayCandidate } from './reservations.ts'
import { Upgrades } from './upgrades.ts'
import { REACHABILITIES, reachabilityOf } from './verdict.ts'

/** Events start an update at once. The timer is for retries, and for interfaces that change without an event. */
const UPDATE_EVERY_MS = 2_000
/** Events that come together share one update. */
const BATCH_MS = 20
const MAX_DETOURS = 6

export interface ReachInit extends Pick<NetworkInit, 'membership' | 'config' | 'logger'>, Scheduled {
  libp2p: Libp2p
  own: OwnAddresses
  status: Pick<StatusService, 'latest' | 'refresh'>
}

/** Lets this node and its peers reach each other, also behind NAT. docs/operate/network.md describes how. */
export class Reach implements Service, SocketHooks {
  readonly name = 'reach'
  readonly #init: ReachInit
  readonly #stopped = new AbortController()
  readonly #dialBack: DialBack
  readonly #probes: Probes
  readonly #reservations: Reservations
  readonly #punch: HolePunch
  readonly #upgrades: Upgrades
  /** The connections whose peer offers to relay. */
  readonly #offers = new WeakSet<Connection>()
  #mapping: PortMapping | undefined
  #port = choosePunchPort()
  #reachability: Reachability = 'unknown'
  #wasTested = false
  #published: string | undefined
  #task: Task | undefined
  #soon: NodeJS.Timeout | undefined

  constructor(init: ReachInit) {
    const { libp2p, own } = init
    const { signal } = this.#stopped
    setMaxListeners(0, signal)
    const listening = (): Multiaddr[] => own.listening()
    this.#init = init
    this.#dialBack = new DialBack(libp2p)
    this.#punch = new HolePunch({ libp2p, port: () => this.#port, listening, signal })
    this.#probes = new Probes({ own, signal, isPunched: (one) => this.#punch.isPunched(one), onChange: this.changed })
    this.#reservations = new Reservations(libp2p, this.changed)
    this.#upgrades = new Upgrades(libp2p, this.#punch, signal)
    raceDials(libp2p, { listening, detours: (peer, known) => this.#detours(peer, known) })
  }

  get reachability(): Reachability {
    return this.#reachability
  }

  /** The peer ids of the members at which this node has a place. */
  relays(): string[] {
    return this.#reservations.relays()
  }

  get portMapping(): PortMappingState | undefined {
    return this.#mapping?.state
  }

  /** @param reservations - how many members have a place at this node */
  summary(reservations: number): ReachSummary {
    const { libp2p, membership } = this.#init
    const links = { direct: 0, punched: 0, relayed: 0 }
    for (const peer of libp2p.getPeers()) {
      const link = membership.member(peer) === undefined ? undefined : this.link(peer.toString())
      if (link !== undefined) links[link.kind]++
    }
    const relays = this.relays().map((peerId) => membership.member(peerId)?.name ?? peerId)
    return { reachability: this.#reachability, relays, reservations, links }
  }

  link(peerId: string): Link | undefined {
    const open = this.#init.libp2p.getConnections(memberId(peerId))
    const best = open.find(({ direct }) => direct) ?? open[0]
    if (best === undefined) return undefined
    const kind = !best.direct ? 'relayed' : this.#punch.isPunched(best) ? 'punched' : 'direct'
    return { kind, roundTripMs: best.rtt ?? null, reachability: this.#reachabilityOf(peerId) }
  }

  /** Registers the protocols. It must be called before the node listens, and `start` after. */
  async prepare(): Promise<void> {
    const { libp2p } = this.#init
    const { signal } = this.#stopped
    await this.#dialBack.start()
    const limits = { maxInboundStreams: 2, maxOutboundStreams: 2 }
    await libp2p.handle(DCUTR_PROTOCOL, (stream, connection) => this.#punch.answer(stream, connection), limits)
    libp2p.addEventListener('peer:identify', ({ detail }) => this.#identified(detail), { signal })
    libp2p.addEventListener('connection:close', ({ detail }) => this.#closed(detail), { signal })
  }

  async start(): Promise<void> {
    this.#task = ticker(this.#init, 'check reachability', UPDATE_EVERY_MS, () => this.#update())
    this.#task.start()
    this.#update()
    const { config, logger, own } = this.#init
    if (config.upnp !== true) return
    const { PortMapping } = await loadPortMapping()
    this.#mapping = new PortMapping({ logger, listening: () => own.listening(), onMapped: (to) => this.#mapped(to) })
    await this.#mapping.start()
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    void this.#task?.stop()
    clearTimeout(this.#soon)
    await this.#mapping?.stop()
    await this.#dialBack.stop()
    await this.#init.libp2p.unhandle(DCUTR_PROTOCOL)
  }

  /** Something has happened that may change this node's reachability, relays or addresses. */
  readonly changed = (): void => {
    if (this.#task === undefined || this.#stopped.signal.aborted) return
    this.#soon ??= setTimeout(() => this.#update(), BATCH_MS)
  }

  /** The router forwards these addresses to this node. */
  #mapped(addresses: Multiaddr[]): void {
    const { own } = this.#init
    if (addresses.join() === own.learnt.mapped.join()) return
    own.learnt = { ...own.learnt, mapped: addresses }
    this.#probes.expire()
    this.changed()
  }

  localPort(target: Multiaddr): number | undefined {
    return this.#reachability !== 'public' && scopeOf(target) === 'internet' ? this.#port : undefined
  }

  portTaken(): void {
    this.#port = choosePunchPort()
  }

  takesSocket(firstBytes: Uint8Array): boolean {
    return this.#probes.arrived(firstBytes)
  }

  #identified(result: IdentifyResult): void {
    if (result.protocols.includes(HOP_PROTOCOL)) this.#offers.add(result.connection)
    this.#punch.observe(result)
    this.#upgrades.review(result.peerId)
    this.changed()
  }

  #closed({ remotePeer }: Connection): void {
    this.#upgrades.review(remotePeer)
    this.changed()
  }

  #update(): void {
    clearTimeout(this.#soon)
    this.#soon = undefined
    const { libp2p, own, status } = this.#init
    this.#probes.update(libp2p.getConnections())
    const listening = own.listening()
    const before = this.#reachability
    this.#judge([...own.configured, ...own.learnt.mapped, ...listening])
    this.#reservations.update(this.#relayCandidates(listening))
    const isHidden = this.#reachability === 'hidden'
    // Without any member to ask, the last confirmed address is the best that is known.
    const confirmed = this.#probes.evidence().length > 0 ? this.#probes.confirmed() : own.learnt.confirmed
    own.learnt = { ...own.learnt, isHidden, confirmed, circuits: this.#reservations.circuits() }
    this.#publish()
    if (this.#reachability !== before) status.refresh()
  }

  /** A verdict stands while no member is connected, and while a new one is being asked. */
  #judge(addresses: Multiaddr[]): void {
    const evidence = this.#probes.evidence()
    const verdict = reachabilityOf(addresses.map(scopeOf), evidence)
    const isTested = evidence.some(({ outcome }) => outcome !== 'pending') && verdict !== 'unknown'
    // A member on the LAN cannot tell that the node is no longer hidden from the internet, or no longer public.
    const isWeaker = !isTested || (verdict === 'local' && this.#reachability !== 'local' && this.#wasTested)
    if (this.#wasTested && isWeaker) return
    this.#reachability = verdict
    this.#wasTested = isTested && evidence.some(({ scope }) => scope === 'internet')
  }

  /** Peers are told when the node's own record changes. libp2p itself writes the first one. */
  #publish(): void {
    const { libp2p, own } = this.#init
    const multiaddrs = own.all().map(withoutPeer)
    const before = this.#published
    this.#published = multiaddrs.join()
    if (before === undefined || before === this.#published) return
    libp2p.peerStore.patch(libp2p.peerId, { multiaddrs }).catch(() => (this.#published = before))
  }

  #relayCandidates(listening: Multiaddr[]): RelayCandidate[] {
    const { config, membership } = this.#init
    const isNeeded = this.#needsRelay(listening)
    // A light node moves about, so it keeps a place at a node of the relay role wherever it stands.
    if (config.relay.enabled === false || (!isNeeded && membership.self.role !== 'light')) return []
    return this.#relaysOffered().flatMap((connection) => {
      const relay = membership.member(connection.remotePeer)
      if (relay === undefined || !relaysFor(relay, membership.self) || (!isNeeded && relay.role !== 'relay')) return []
      const isPublic = this.#reachabilityOf(relay.peerId) === 'public' || scopeOf(connection.remoteAddr) === 'internet'
      return [{ connection, isPublic }]
    })
  }

  #needsRelay(listening: Multiaddr[]): boolean {
    if (this.#reachability === 'hidden' || this.#init.config.listen.includes('/p2p-circuit')) return true
    const evidence = this.#probes.evidence()
    if (evidence.some(({ outcome }) => outcome === 'failed')) return true
    if (!evidence.some(({ scope }) => scope === 'internet')) return false
    // A node behind a router does not wait for its dial-back, and one with IPv6 alone is hidden from members with IPv4.
    const { configured, learnt } = this.#init.own
    return ![...configured, ...learnt.confirmed, ...listening].some(
      (address) => scopeOf(address) === 'internet' && hostOf(address)?.includes(':') !== true,
    )
  }

  /** One connection to each member that offers to relay and that others can dial as well. */
  #relaysOffered(): Connection[] {
    const offered = this.#init.libp2p
      .getConnections()
      .filter((one) => this.#offers.has(one) && one.direct && one.status === 'open' && !this.#punch.isPunched(one))
      .filter(({ remotePeer }) => this.#reachabilityOf(remotePeer.toString()) !== 'hidden')
    return [...new Map(offered.map((connection) => [connection.remotePeer.toString(), connection])).values()]
  }

  /** The addresses of a hidden peer may be unknown or out of date, so the relays that it would choose are asked. */
  #detours(peer: PeerId, known: Multiaddr[]): Multiaddr[] {
    const { membership } = this.#init
    // A member of this node's cell may never have been seen, and is then most likely a voter.
    const target = membership.member(peer) ?? { role: 'full', cell: membership.self.cell }
    const hasOwnAddress = known.some((address) => !isRelayed(address))
    const relays = this.#relaysOffered().flatMap(({ remotePeer, remoteAddr }) => {
      const relay = membership.member(remotePeer)
      if (relay === undefined || remotePeer.equals(peer) || !relaysFor(relay, target)) return []
      // On one machine, a peer with an address is stopped rather than hidden.
      if (relay.role !== 'relay' && hasOwnAddress && scopeOf(remoteAddr) === 'machine') return []
      const address = withoutPeer(remoteAddr).encapsulate(`/p2p/${remotePeer}/p2p-circuit/p2p/${peer}`)
      return [{ address, isLikely: relay.role === 'relay' || relay.cell === target.cell }]
    })
    relays.sort((a, b) => Number(b.isLikely) - Number(a.isLikely))
    return relays.slice(0, MAX_DETOURS).map(({ address }) => address)
  }

  #reachabilityOf(peerId: string): Reachability {
    const told = this.#init.status.latest(peerId)?.heads['reach']
    return REACHABILITIES.find((known) => known === told) ?? 'unknown'
  }
}
