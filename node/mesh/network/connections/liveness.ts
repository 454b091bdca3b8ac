import type { Identify } from '@libp2p/identify'
import type { Connection, ComponentLogger, Libp2p, PeerId } from '@libp2p/interface'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import type { Service } from '../../../base/host/service.ts'
import { countTraffic, partsOf } from '../patches/connection-parts.ts'
import { ticker, type Scheduled, type Task } from '../../../base/host/task.ts'
import { isOutlived, isSuspect, judgeLink, type LinkHealth } from './link-health.ts'

const TICK_MS = 500
/** The time for one attempt to open a second connection, to which ten round trips are added. */
const REDIAL_MS = 3_000
/** A connection's round trip time is the least of this many pings, so that a passing queue does not count. */
const ROUND_TRIP_SAMPLES = 4

interface Tracked extends LinkHealth {
  connection: Connection
  roundTrips: number[]
  /** The machine has changed its network, and the connection has not been heard since. */
  isSuspect: boolean
  /** It was opened to test a silent connection, and is not needed if that one answers after all. */
  isSpare: boolean
}

const suspects = new WeakSet<Connection>()

/** @returns whether the connection is open and no ping on it is overdue */
export function isAnswering(connection: Connection): boolean {
  return connection.status === 'open' && !suspects.has(connection)
}

export interface LivenessInit extends Scheduled {
  libp2p: Libp2p<{ identify: Identify }>
  logger: ComponentLogger
  /** Whether the node depends on this peer so much that a broken connection must be replaced within seconds. */
  isWatched(peerId: string): boolean
  /** Whether a watched peer is pinged less often while nothing is sent to it. */
  mayRest?(peerId: string): boolean
  /** The clock of link-health.ts advances by TICK_MS this often; tests make it run faster. */
  tickEveryMs?: number
}

/**
 * Measures connections, ends those whose other end is gone, and replaces those whose path is broken. The decisions are in
 * link-health.ts.
 *
 * libp2p's own monitor opens a stream for each ping, and takes one that is refused or late for a dead peer: a busy machine
 * lost all its connections at once, and was busier for it. Here the muxer itself pings, in one small frame.
 */
export class Liveness implements Service {
  readonly name = 'liveness'
  readonly #init: LivenessInit
  readonly #log: ReturnType<ComponentLogger['forComponent']>
  readonly #links = new Map<Connection, Tracked>()
  readonly #redialling = new Set<string>()
  readonly #stopped = new AbortController()
  /** Counts ticks, so a stall of this process is never held against a peer. */
  #now = 0
  readonly #ticker: Task

  constructor(init: LivenessInit) {
    this.#init = init
    this.#ticker = ticker(
      init,
      'ping connections',
      init.tickEveryMs ?? TICK_MS,
      () => this.#tick(),
      () => this.#links.size > 0,
    )
    this.#log = init.logger.forComponent('kairos:liveness')
  }

  async start(): Promise<void> {
    const { libp2p } = this.#init
    libp2p.addEventListener('connection:open', this.#onOpen)
    libp2p.addEventListener('connection:close', this.#onClose)
    for (const connection of libp2p.getConnections()) this.#track(connection)
    this.#ticker.start()
  }

  async stop(): Promise<void> {
    void this.#ticker.stop()
    this.#init.libp2p.removeEventListener('connection:open', this.#onOpen)
    this.#init.libp2p.removeEventListener('connection:close', this.#onClose)
    this.#stopped.abort()
  }

  /** Ends the connections that were made from a lost address, and tests all others at once. */
  hostChanged(lost: ReadonlySet<string>): void {
    for (const link of this.#links.values()) {
      const local = partsOf(link.connection).maConn?.socket?.localAddress ?? ''
      link.isSuspect = true
      if (lost.has(local.replace(/^::ffff:|%.*$/g, ''))) this.#cut(link, 'this machine has lost its address')
      else this.#ping(link)
    }
  }

  /** A peer that dials again has often lost its earlier connections without being able to say so. */
  readonly #onOpen = ({ detail }: CustomEvent<Connection>): void => {
    for (const link of this.#linksTo(detail.remotePeer)) this.#ping(link)
    this.#track(detail)
  }

  /** gossipsub opens its stream only when a peer is identified, so it would stay mute if that stream was on this connection. */
  readonly #onClose = ({ detail }: CustomEvent<Connection>): void => {
    this.#links.delete(detail)
    const heir = this.#linksTo(detail.remotePeer).findLast(({ connection }) => isAnswering(connection))
    if (heir === undefined) return
    this.#init.libp2p.services.identify
      .identify(heir.connection)
      .catch((error: unknown) => this.#log.trace('%p was not identified: %s', detail.remotePeer, messageOf(error)))
  }

  #track(connection: Connection): void {
    this.#ticker.resume()
    const times = { heardAt: this.#now, pingedAt: this.#now, outlivedAt: undefined, roundTripMs: 0, roundTrips: [] }
    const link: Tracked = { connection, ...times, isPingOpen: false, isSuspect: false, isSpare: false }
    this.#links.set(connection, link)
    const received = (): void => {
      link.heardAt = this.#now
      link.askedAt = link.outlivedAt = undefined
      link.isSuspect = false
    }
    // The socket tells of each piece of a large packet. Only the muxer tells of a small one (patches/small-frames.ts).
    partsOf(connection).maConn?.addEventListener('message', received)
    // What is sent in the tick in which bytes arrived is probably an answer itself.
    const sent = (): void => void (this.#now > link.heardAt && (link.askedAt ??= this.#now))
    countTraffic(connection, { sent, received })
    this.#ping(link)
  }

  #linksTo(peer: PeerId): Tracked[] {
    return this.#init.libp2p.getConnections(peer).flatMap((connection) => this.#links.get(connection) ?? [])
  }

  #tick(): void {
    this.#now += TICK_MS
    for (const link of this.#links.values()) {
      const { connection } = link
      const peerId = connection.remotePeer.toString()
      const isWatched = link.isSuspect || this.#init.isWatched(peerId)
      const verdict = judgeLink(link, this.#now, isWatched, isWatched && this.#init.mayRest?.(peerId))
      if (verdict === 'dead') this.#cut(link, 'the peer answers no ping')
      else if (verdict === 'suspect') this.#investigate(link, isWatched)
      else {
        suspects.delete(connection)
        if (verdict === 'ping') this.#ping(link)
        if (link.isSpare) this.#settleSpare(link)
      }
    }
  }

  #investigate(link: Tracked, isWatched: boolean): void {
    const { connection } = link
    // The fault may be this node's own router, which has then broken the other connections too.
    if (isWatched && !suspects.has(connection)) for (const other of this.#links.values()) this.#ping(other)
    suspects.add(connection)
    const siblings = this.#linksTo(connection.remotePeer)
    for (const sibling of siblings) this.#ping(sibling)
    if (siblings.some((sibling) => isOutlived(link, sibling))) link.outlivedAt ??= this.#now
    if (isWatched && siblings.every((sibling) => isSuspect(sibling, this.#now))) void this.#redial(link)
  }

  async #redial({ connection: { remotePeer }, roundTripMs }: Tracked): Promise<void> {
    const key = remotePeer.toString()
    if (this.#redialling.has(key)) return
    this.#redialling.add(key)
    try {
      const signal = anySignal([this.#stopped.signal, AbortSignal.timeout(REDIAL_MS + 10 * roundTripMs)])
      const spare = this.#links.get(await this.#init.libp2p.dial(remotePeer, { force: true, signal }))
      if (spare !== undefined) spare.isSpare = true
    } catch (error) {
      this.#log.trace('%p is silent and cannot be dialled: %s', remotePeer, messageOf(error))
    } finally {
      this.#redialling.delete(key)
    }
  }

  /** Both ends may hold a spare. Each gives its own up only for an older connection, so they never close all. */
  #settleSpare(spare: Tracked): void {
    const links = this.#linksTo(spare.connection.remotePeer)
    const older = links.slice(0, links.indexOf(spare))
    if (older.length === 0) spare.isSpare = false
    else if (older.some((link) => !link.isPingOpen && (link.connection.direct || !spare.connection.direct)))
      this.#cut(spare, 'the earlier connection answers again')
  }

  /** A ping is never cancelled: yamux ends a connection on which the answer to a cancelled ping arrives. */
  #ping(link: Tracked): void {
    if (link.isPingOpen) return
    const parts = partsOf(link.connection)
    const answer = parts.muxer?.ping()
    if (answer === undefined) return
    link.isPingOpen = true
    link.pingedAt = this.#now
    answer.then(
      (roundTripMs) => {
        link.isPingOpen = false
        // A step of the wall clock can make it negative.
        link.roundTrips = [...link.roundTrips, Math.max(0, roundTripMs)].slice(-ROUND_TRIP_SAMPLES)
        link.roundTripMs = parts.rtt = Math.min(...link.roundTrips)
      },
      // The muxer is closing. The ping stays open, so the connection is cut if it never finishes.
      () => undefined,
    )
  }

  #cut({ connection }: Tracked, reason: string): void {
    this.#log('a connection to %p is ended: %s', connection.remotePeer, reason)
    this.#links.delete(connection)
    connection.abort(new CodedError('E_TIMEOUT', reason))
  }
}
