import type { ComponentLogger, Connection, Libp2p, PeerId, PeerInfo } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { multiaddr, type Multiaddr } from '@multiformats/multiaddr'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import type { Service } from '../../../base/host/service.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import { isRelayed, parsedAddress } from '../addresses/address-range.ts'
import { withoutPeer } from '../addresses/address-scope.ts'
import { ticker, type Scheduled, type Task } from '../../../base/host/task.ts'
import { redialMs } from './backoff.ts'
import { PEERS_OF_SITE } from '../peers/few-peers.ts'
import { DIAL_TIMEOUT_MS, LOW_POWER_PEERS, LOW_POWER_SLOWDOWN } from '../limits.ts'
import type { GoodPeer } from '../peers/peer-memory.ts'

const TICK_MS = 250
const DIALS_AT_ONCE = 8
/** A peer that takes longer to answer is not counted on. */
const ANSWER_MS = 3_000
/** With this many peers, some of them outbound, only bootstrap peers are still dialled. */
const ENOUGH_PEERS = 12
/** Inbound peers may all belong to one owner, so the node chooses at least this many itself. */
const MIN_OUTBOUND = 4
/** The longest wait before a peer that the node depends on is dialled again; a router may be back at any moment. */
const NEEDED_RETRY_MS = 4_000
/** Peers heard of, neither configured nor remembered; the oldest gives way. */
const MAX_HEARSAY = 256
/** Attempts before a peer known by hearsay only is dropped. */
const HEARSAY_ATTEMPTS = 5
/** In low power, a further peer stays connected for at least this long. */
const SPARE_MS = 30_000
/** What Noise and TLS say when another node answers than the one that was dialled. libp2p keeps only the message. */
const ANOTHER_KEY = /does not match expected remote identity|Unexpected Peer/i

interface Target {
  kind: 'bootstrap' | 'remembered' | 'hearsay'
  peerId: PeerId | undefined
  /** The target is whichever peer answers at a configured address that has no peer id. */
  isAddress: boolean
  addresses: Multiaddr[]
  attempt: number
  /** When the next dial is due or, during a dial, when its answer is due. */
  dueMs: number
  dialling: boolean
}

export interface ReconnectInit extends Scheduled {
  libp2p: Libp2p
  logger: ComponentLogger
  bootstrap: string[]
  remembered: GoodPeer[]
  isLowPower?: boolean | undefined
  /** Whether this is a light node of a large mesh, which dials only while it has too few peers. */
  isSite?(): boolean
  isBanned(peerId: string): boolean
  /** Whether the peer is no longer worth dialling, unless it is configured. */
  isUnwanted?(peerId: string): boolean
  /** Dials a member by every available route. */
  dial(peerId: PeerId, signal: AbortSignal): Promise<Connection>
}

/**
 * Dials bootstrap peers, remembered peers and peers heard of until they are connected, and again when they
 * are lost, with backoff. Bootstrap and remembered peers are never given up.
 */
export class Reconnect implements Service {
  readonly name = 'reconnect'
  readonly #init: ReconnectInit
  readonly #targets = new Map<string, Target>()
  readonly #stopped = new AbortController()
  readonly #ticker: Task
  #isNeeded: (peerId: string) => boolean = () => false

  constructor(init: ReconnectInit) {
    this.#init = init
    const everyMs = TICK_MS * (init.isLowPower ? LOW_POWER_SLOWDOWN : 1)
    this.#ticker = ticker(
      init,
      'redial peers',
      everyMs,
      () => this.#tick(),
      () => init.isLowPower === true || this.#lacksTarget(),
    )
  }

  async start(): Promise<void> {
    for (const { peerId, addresses } of this.#init.remembered) {
      // Earlier releases stored whatever a peer announced.
      const readable = addresses.flatMap((address) => parsedAddress(address) ?? [])
      this.#add('remembered', peerIdFromString(peerId), readable)
    }
    for (const address of this.#init.bootstrap) this.#add('bootstrap', peerIdOf(address), [multiaddr(address)])
    this.#init.libp2p.addEventListener('peer:discovery', this.#onDiscovery)
    this.#init.libp2p.addEventListener('peer:disconnect', this.#onDisconnect)
    this.#ticker.start()
    this.#tick()
  }

  async stop(): Promise<void> {
    void this.#ticker.stop()
    this.#stopped.abort()
    this.#init.libp2p.removeEventListener('peer:discovery', this.#onDiscovery)
    this.#init.libp2p.removeEventListener('peer:disconnect', this.#onDisconnect)
  }

  /** Keeps a well-behaved peer as a target for the life of this process, like the peers stored on disk. */
  keep(peerId: PeerId): void {
    const target = this.#targets.get(peerId.toString())
    if (target?.kind === 'hearsay') target.kind = 'remembered'
    else if (target === undefined) this.#add('remembered', peerId, [])
  }

  /** Notes that a member is alive. A member behind a relay may have returned, and cannot dial peers without a relay. */
  spoke(peerId: PeerId): void {
    if (this.#targets.size < MAX_HEARSAY && !this.#targets.has(peerId.toString())) this.#add('remembered', peerId, [])
  }

  /** Names the peers whose backoff stays short. */
  dependOn(isNeeded: (peerId: string) => boolean): void {
    this.#isNeeded = isNeeded
  }

  /** The machine is on another network or has woken, so earlier failures say nothing about the next dial. */
  hurry(): void {
    for (const target of this.#targets.values()) if (target.kind !== 'hearsay') postpone(target, 0)
  }

  /** Whether peers beyond the bootstrap ones are still dialled. */
  wantsPeers(): boolean {
    return this.#missingPeers() > 0
  }

  #lacksTarget(): boolean {
    if (this.#init.isSite?.() === true) return this.wantsPeers()
    const connected = new Set(this.#init.libp2p.getPeers().map(String))
    return [...this.#targets].some(([key, { dialling }]) => dialling || !connected.has(key))
  }

  #missingPeers(): number {
    const { libp2p } = this.#init
    if (this.#init.isLowPower) return LOW_POWER_PEERS - libp2p.getPeers().length
    if (this.#init.isSite?.() === true) return PEERS_OF_SITE - libp2p.getPeers().length
    const outbound = libp2p.getConnections().filter(({ direction }) => direction === 'outbound').length
    // Two peers that dialled each other at once have two connections.
    return Math.max(ENOUGH_PEERS - libp2p.getPeers().length, MIN_OUTBOUND - outbound)
  }

  readonly #onDiscovery = ({ detail }: CustomEvent<PeerInfo>): void => {
    if (this.#targets.has(detail.id.toString()) || detail.id.equals(this.#init.libp2p.peerId)) return
    const hearsay = [...this.#targets].filter(([, { kind }]) => kind === 'hearsay')
    if (hearsay.length >= MAX_HEARSAY) this.#targets.delete(hearsay[0]?.[0] ?? '')
    this.#add('hearsay', detail.id, [])
  }

  readonly #onDisconnect = ({ detail }: CustomEvent<PeerId>): void => {
    const target = this.#targets.get(detail.toString())
    if (target !== undefined) postpone(target, 0)
    this.#ticker.resume()
  }

  #add(kind: Target['kind'], peerId: PeerId | undefined, addresses: Multiaddr[]): void {
    const key = peerId?.toString() ?? String(addresses[0])
    const known = this.#targets.get(key)?.addresses ?? []
    const isAddress = peerId === undefined
    const waiting = { attempt: 0, dueMs: 0, dialling: false }
    this.#targets.set(key, { kind, peerId, isAddress, addresses: [...addresses, ...known], ...waiting })
    this.#ticker.resume()
  }

  /** Dials only as many peers as are missing, and first those that the node depends on. */
  #tickInLowPower(): void {
    const { libp2p, isBanned } = this.#init
    const now = machineTime()
    const rank = (key: string): number => (this.#isNeeded(key) ? 0 : 1)
    const isSpare = (peer: PeerId): boolean => libp2p.getConnections(peer).every((one) => isUnused(one, now))
    const order = (peer: PeerId): number => 2 * Number(isSpare(peer)) + rank(peer.toString())
    const peers = libp2p.getPeers().sort((a, b) => order(a) - order(b))
    for (const peer of peers.slice(LOW_POWER_PEERS)) if (isSpare(peer)) libp2p.hangUp(peer).catch(() => undefined)
    const connected = new Set(peers.map(String))
    const room = this.#missingPeers() - [...this.#targets.values()].filter(({ dialling }) => dialling).length
    const due = [...this.#targets]
      .filter(([key, { dialling, dueMs }]) => !dialling && dueMs <= now && !connected.has(key) && !isBanned(key))
      .sort(([a, one], [b, other]) => one.attempt - other.attempt || rank(a) - rank(b))
    for (const [key, target] of due.slice(0, Math.max(0, room))) void this.#dial(key, target)
  }

  #tick(): void {
    if (this.#init.isLowPower) return this.#tickInLowPower()
    const { libp2p, isBanned } = this.#init
    const connected = new Set(libp2p.getPeers().map(String))
    const now = machineTime()
    const missing = this.#missingPeers()
    const isSite = this.#init.isSite?.() === true
    const underWay = [...this.#targets.values()].filter((target) => target.dialling)
    let dialling = underWay.length
    // Dial only a quarter of the missing peers: others dial this node meanwhile, and the DHT dials the peers it
    // queries.
    let hearsayRoom = missing / 4 - underWay.filter(({ kind, dueMs }) => kind === 'hearsay' && now < dueMs).length
    // A site dials one or two at a time, so a peer that is away must not hold up the others.
    const rank = (target: Target): number => (isSite ? target.attempt : failuresOf(target))
    for (const [key, target] of [...this.#targets].sort(([, a], [, b]) => rank(a) - rank(b))) {
      if (dialling >= (isSite ? missing : DIALS_AT_ONCE)) return
      if (target.dialling || target.dueMs > now || connected.has(key) || isBanned(key)) continue
      if (target.kind !== 'bootstrap' && (missing <= 0 || this.#init.isUnwanted?.(key) === true)) continue
      if (target.kind === 'hearsay' && hearsayRoom-- <= 0) continue
      dialling += 1
      void this.#dial(key, target)
    }
  }

  async #dial(key: string, target: Target): Promise<void> {
    target.dialling = true
    target.dueMs = machineTime() + ANSWER_MS
    try {
      const signal = anySignal([this.#stopped.signal, AbortSignal.timeout(DIAL_TIMEOUT_MS)])
      const to = await this.#addressesOf(target, signal)
      const connection = await (Array.isArray(to)
        ? this.#init.libp2p.dial(to, { signal })
        : this.#init.dial(to, signal))
      if (target.peerId === undefined) this.#settleAnonymous(key, target, connection.remotePeer)
      postpone(target, 0)
    } catch (error) {
      postpone(target, target.attempt + 1)
      if (this.#isNeeded(key)) target.dueMs = Math.min(target.dueMs, machineTime() + NEEDED_RETRY_MS)
      if (target.isAddress && target.peerId !== undefined) this.#askAgainWho(key, target)
      // oxlint-disable-next-line kairos/no-english-match -- the text is from libp2p
      if (ANOTHER_KEY.test(messageOf(error))) this.#meetSuccessor(target)
      if (target.kind === 'hearsay' && target.attempt >= HEARSAY_ATTEMPTS) this.#targets.delete(key)
      this.#init.logger.forComponent('kairos:reconnect')('dial of %s failed: %s', key, codeOf(error))
    } finally {
      target.dialling = false
    }
  }

  /** A peer's own addresses are in the peer store; those remembered help when it has forgotten them. */
  async #addressesOf(target: Target, signal: AbortSignal): Promise<PeerId | Multiaddr[]> {
    const { peerId, addresses } = target
    if (peerId === undefined) return addresses
    if (addresses.length > 0)
      await this.#init.libp2p.peerStore.merge(peerId, { multiaddrs: addresses.map(withoutPeer) }, { signal })
    return peerId
  }

  /** A bootstrap address without an id: from now on it is known by the id that answered. */
  #settleAnonymous(key: string, target: Target, peerId: PeerId): void {
    this.#targets.delete(key)
    this.#targets.set(peerId.toString(), { ...target, peerId, dueMs: 0, dialling: false })
  }

  /** A node that reaches nobody dials whoever has taken a peer's address, because its cell may have replaced that machine. */
  #meetSuccessor({ kind, addresses }: Target): void {
    if (kind === 'hearsay' || this.#init.libp2p.getPeers().length > 0) return
    for (const address of addresses.filter((one) => !isRelayed(one)).map(withoutPeer))
      if (!this.#targets.has(String(address))) this.#add('hearsay', undefined, [address])
  }

  /** Another peer may answer at the address now, since a recreated node has a new key. The old peer may have moved. */
  #askAgainWho(key: string, target: Target): void {
    this.#targets.set(key, { ...target, kind: 'remembered', isAddress: false, dialling: false })
    this.#targets.set(String(target.addresses[0]), { ...target, peerId: undefined, dialling: false })
  }
}

/** Whether a connection that a command opened has served its purpose. Gossip keeps its streams open in any case. */
function isUnused({ timeline, streams }: Connection, now: number): boolean {
  return now - timeline.open > SPARE_MS && streams.every(({ protocol }) => protocol.startsWith('/meshsub/'))
}

/** Discovered peers that have failed are dialled last, so that dead peers do not delay a live one. */
function failuresOf({ kind, attempt }: Target): number {
  return kind === 'hearsay' ? attempt : 0
}

function postpone(target: Target, attempt: number): void {
  target.attempt = attempt
  target.dueMs = machineTime() + redialMs(attempt, Math.random())
}

function peerIdOf(address: string): PeerId | undefined {
  const value = multiaddr(address)
    .getComponents()
    .findLast(({ name }) => name === 'p2p')?.value
  return value === undefined ? undefined : peerIdFromString(value)
}
