import type { Connection, ComponentLogger, Libp2p, Stream } from '@libp2p/interface'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import {
  answerStatus,
  askStatus,
  checkStatus,
  MAX_STATUS_STREAMS,
  STATUS_INTERVAL_MS,
  STATUS_PROTOCOL,
  type PeerStatus,
  type StatusOutcome,
  type StatusPort,
  type StatusRefusal,
} from '../../../protocols/status/index.ts'
import { codeOf } from '../../../protocols/shared/errors.ts'
import type { Service } from '../../base/host/service.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import type { Parts } from '../../base/host/node-context.ts'
import { ticker, type Scheduled, type Task } from '../../base/host/task.ts'
import { TwinWatch } from './peers/twins.ts'

const SWEEP_MS = 5_000
const OPEN_TIMEOUT_MS = 10_000
/** The peer passed admission, so it was a member, and its certificate has expired since. */
const EXPIRED: StatusRefusal = { code: 'E_CERT_EXPIRED', message: 'your certificate has expired: join again' }

export interface StatusServiceInit extends Scheduled {
  libp2p: Libp2p
  logger: ComponentLogger
  member: Parts['membership']['member']
  own(): PeerStatus
  isLowPower?: boolean | undefined
  onStatus(peerId: string, status: PeerStatus): void
  onRefused(peerId: string, outcome: Extract<StatusOutcome, { kind: 'refused' }>): void
}

/** Keeps the latest status of each connected peer, and disconnects from incompatible peers. */
export class StatusService implements Service {
  readonly name = 'status'
  readonly #init: StatusServiceInit
  readonly #latest = new Map<string, PeerStatus>()
  /** When each connection was last heard. Two machines with one key appear as one peer on two connections. */
  readonly #heardMs = new WeakMap<Connection, number>()
  readonly #asking = new WeakSet<Connection>()
  readonly #askAgain = new WeakSet<Connection>()
  readonly #twins = new TwinWatch()
  readonly #stopped = new AbortController()
  #task: Task | undefined

  constructor(init: StatusServiceInit) {
    this.#init = init
  }

  async start(): Promise<void> {
    const { libp2p } = this.#init
    await libp2p.handle(STATUS_PROTOCOL, (stream, connection) => this.#answer(stream, connection), {
      maxInboundStreams: MAX_STATUS_STREAMS,
      maxOutboundStreams: MAX_STATUS_STREAMS,
      runOnLimitedConnection: true,
    })
    libp2p.addEventListener('connection:open', this.#onConnection)
    libp2p.addEventListener('peer:disconnect', this.#onDisconnect)
    this.#task = ticker(this.#init, 'exchange status', this.#init.isLowPower ? 2 * STATUS_INTERVAL_MS : SWEEP_MS, () =>
      this.#sweep(),
    )
    this.#task.start()
  }

  async stop(): Promise<void> {
    void this.#task?.stop()
    this.#stopped.abort()
    const { libp2p } = this.#init
    libp2p.removeEventListener('connection:open', this.#onConnection)
    libp2p.removeEventListener('peer:disconnect', this.#onDisconnect)
    await libp2p.unhandle(STATUS_PROTOCOL)
  }

  latest(peerId: string): PeerStatus | undefined {
    return this.#latest.get(peerId)
  }

  /** Exchanges statuses with all peers now. */
  refresh(): void {
    this.#refresh(this.#init.libp2p.getConnections())
  }

  /** Peers whose keys are in use on two machines. */
  get twins(): string[] {
    return this.#twins.found
  }

  /** The connected peers that see this node's key on two machines. */
  get ownTwinSeenBy(): string[] {
    return [...this.#latest].filter(([, { heads }]) => heads['twin'] !== undefined).map(([peerId]) => peerId)
  }

  #refresh(connections: readonly Connection[]): void {
    for (const connection of connections) {
      // An exchange that is under way has sent the old status.
      if (this.#asking.has(connection)) this.#askAgain.add(connection)
      else void this.#ask(connection)
    }
  }

  /** A second run of a peer is a restart or a copy. Asking its other connections at once tells the two apart. */
  #watchTwins(connection: Connection, { name, heads }: PeerStatus): void {
    const { libp2p, logger } = this.#init
    const peerId = connection.remotePeer.toString()
    const verdict = this.#twins.heard(peerId, heads['run'])
    if (verdict === undefined) return
    if (verdict === 'twin')
      logger.forComponent('kairos:network').error('two machines use the key of %s (%s)', name, peerId)
    // Both machines learn of it from the next status of this node.
    this.#refresh(
      libp2p.getConnections(connection.remotePeer).filter((one) => verdict === 'twin' || one !== connection),
    )
  }

  readonly #onConnection = ({ detail }: CustomEvent<Connection>): void => {
    if (detail.direction === 'outbound') void this.#ask(detail)
  }

  readonly #onDisconnect = ({ detail }: CustomEvent<{ toString(): string }>): void => {
    this.#latest.delete(detail.toString())
  }

  #sweep(): void {
    for (const connection of this.#init.libp2p.getConnections()) {
      const ageMs = machineTime() - (this.#heardMs.get(connection) ?? connection.timeline.open)
      const isAsker = connection.direction === 'outbound' && this.#init.isLowPower !== true
      // Commands wait for a member's version, so a first exchange that has failed is repeated soon.
      const intervalMs = this.#heardMs.has(connection) ? STATUS_INTERVAL_MS : SWEEP_MS
      const dueMs = isAsker ? intervalMs : 2 * intervalMs
      // The age is negative after the clock was set back.
      if (Math.abs(ageMs) >= dueMs) void this.#ask(connection)
    }
  }

  async #ask(connection: Connection): Promise<void> {
    const peerId = connection.remotePeer.toString()
    if (this.#asking.has(connection)) return
    this.#asking.add(connection)
    try {
      const { signal } = this.#stopped
      // With a signal, libp2p sets no time limit of its own, and one lost answer would end the exchanges for good.
      const opening = anySignal([signal, AbortSignal.timeout(OPEN_TIMEOUT_MS)])
      const stream = await connection.newStream(STATUS_PROTOCOL, { runOnLimitedConnection: true, signal: opening })
      await this.#settle(connection, await askStatus(stream, this.#port(peerId), signal))
    } catch (error) {
      await this.#failed(connection, error)
    } finally {
      this.#asking.delete(connection)
    }
    if (this.#askAgain.delete(connection) && !this.#stopped.signal.aborted) await this.#ask(connection)
  }

  async #answer(stream: Stream, connection: Connection): Promise<void> {
    try {
      const port = this.#port(connection.remotePeer.toString())
      await this.#settle(connection, await answerStatus(stream, port, this.#stopped.signal))
    } catch (error) {
      await this.#failed(connection, error)
    }
  }

  #port(peerId: string): StatusPort {
    return {
      own: () => {
        const own = this.#init.own()
        return this.#twins.has(peerId) ? { ...own, heads: { ...own.heads, twin: '1' } } : own
      },
      check: (status) => {
        const member = this.#init.member(peerId)
        return member === undefined ? EXPIRED : checkStatus(status, member)
      },
    }
  }

  async #settle(connection: Connection, outcome: StatusOutcome): Promise<void> {
    const peerId = connection.remotePeer.toString()
    if (outcome.kind === 'refused') {
      this.#init.onRefused(peerId, outcome)
      await this.#init.libp2p.hangUp(connection.remotePeer)
      return
    }
    this.#latest.set(peerId, outcome.status)
    this.#heardMs.set(connection, machineTime())
    this.#watchTwins(connection, outcome.status)
    this.#init.onStatus(peerId, outcome.status)
  }

  /** A broken exchange is tried again by the sweep; a peer without the protocol is of another release. */
  async #failed(connection: Connection, error: unknown): Promise<void> {
    if (error instanceof Error && error.name === 'UnsupportedProtocolError') {
      const refusal = { code: 'E_VERSION_UNSUPPORTED', message: `the peer does not speak ${STATUS_PROTOCOL}` }
      await this.#settle(connection, { kind: 'refused', side: 'local', refusal })
      return
    }
    if (this.#stopped.signal.aborted || connection.status !== 'open') return
    this.#init.logger.forComponent('kairos:status')('exchange with %p failed: %s', connection.remotePeer, codeOf(error))
  }
}
