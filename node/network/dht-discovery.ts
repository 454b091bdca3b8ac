import type { ComponentLogger, Connection, IdentifyResult, Libp2p, PeerId } from '@libp2p/interface'
import { codeOf } from '../../protocols/shared/errors.ts'
import type { Service } from '../host/service.ts'

/** Before each question: those of the last answer are dialled meanwhile, and peers that start together have met. */
const PAUSE_MS = 500
/** When all have been asked the pause doubles, up to this. */
const LONGEST_PAUSE_MS = 60_000
const ANSWER_TIMEOUT_MS = 5_000

export interface DhtDiscoveryInit {
  libp2p: Pick<Libp2p, 'addEventListener' | 'removeEventListener'>
  logger: ComponentLogger
  /** Of the DHT; light nodes do not answer it. */
  protocol: string
  /** Asks one peer who is near this node. Those that it names go through `peer:discovery`. */
  ask(peer: PeerId, signal: AbortSignal): Promise<void>
  /** Whether more peers are wanted at all. */
  wanted(): boolean
}

/**
 * While peers are wanted, asks one connected peer after the other whom it knows: new ones first, then all in turn.
 *
 * kad-dht looks for neighbours at its start and then every five minutes, which leaves those who come together strangers
 * until then. Its lookup asks and dials twenty peers, where a node needs a dozen and one answer names twenty.
 */
export class DhtDiscovery implements Service {
  readonly name = 'neighbourhood'
  readonly #init: DhtDiscoveryInit
  readonly #stopped = new AbortController()
  /** The one to ask next comes first. */
  #line: Connection[] = []
  readonly #asked = new WeakSet<Connection>()
  #pauseMs = PAUSE_MS
  /** Undefined while a question is out. */
  #timer: NodeJS.Timeout | undefined

  constructor(init: DhtDiscoveryInit) {
    this.#init = init
  }

  async start(): Promise<void> {
    this.#init.libp2p.addEventListener('peer:identify', this.#onPeer)
    this.#pause(LONGEST_PAUSE_MS)
  }

  async stop(): Promise<void> {
    this.#init.libp2p.removeEventListener('peer:identify', this.#onPeer)
    this.#stopped.abort()
    clearTimeout(this.#timer)
  }

  readonly #onPeer = ({ detail: { connection, protocols } }: CustomEvent<IdentifyResult>): void => {
    // A peer identifies itself again with each protocol or address that it gains.
    if (!protocols.includes(this.#init.protocol) || this.#line.includes(connection)) return
    this.#line = [connection, ...this.#line.filter(isOpen)]
    if (this.#timer !== undefined && this.#pauseMs > PAUSE_MS) this.#pause(PAUSE_MS)
  }

  #pause(ms: number): void {
    clearTimeout(this.#timer)
    this.#pauseMs = ms
    this.#timer = setTimeout(() => void this.#askNext(), ms)
  }

  async #askNext(): Promise<void> {
    this.#timer = undefined
    this.#line = this.#line.filter(isOpen)
    const isWanted = this.#init.wanted()
    if (isWanted && this.#line.length > 0) await this.#ask(this.#line.shift()!)
    if (this.#stopped.signal.aborted) return
    const isAnyNew = isWanted && this.#line.some((connection) => !this.#asked.has(connection))
    this.#pause(isAnyNew ? PAUSE_MS : Math.min(2 * this.#pauseMs, LONGEST_PAUSE_MS))
  }

  async #ask(connection: Connection): Promise<void> {
    this.#line.push(connection)
    this.#asked.add(connection)
    const signal = AbortSignal.any([this.#stopped.signal, AbortSignal.timeout(ANSWER_TIMEOUT_MS)])
    try {
      await this.#init.ask(connection.remotePeer, signal)
    } catch (error) {
      this.#init.logger.forComponent('kairos:neighbourhood')(
        '%p named nobody: %s',
        connection.remotePeer,
        codeOf(error),
      )
    }
  }
}

const isOpen = ({ status }: Connection): boolean => status === 'open'
