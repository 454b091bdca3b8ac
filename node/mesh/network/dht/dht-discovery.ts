import type { ComponentLogger, Connection, IdentifyResult, Libp2p, PeerId } from '@libp2p/interface'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { backoffMs } from '../../../../protocols/shared/backoff.ts'
import type { Service } from '../../../base/host/service.ts'
import { Task, type Scheduled } from '../../../base/host/task.ts'

/** The pause before each query, which leaves time to dial the peers from the last answer. */
const PAUSE_MS = 500
/** Once all peers have been asked, the pause doubles up to this limit. */
const LONGEST_PAUSE_MS = 60_000
const ANSWER_TIMEOUT_MS = 5_000

export interface DhtDiscoveryInit extends Scheduled {
  libp2p: Pick<Libp2p, 'addEventListener' | 'removeEventListener'>
  logger: ComponentLogger
  /** The DHT's protocol id. Light nodes do not serve it. */
  protocol: string
  /** Asks one peer who is near this node. Those that it names go through `peer:discovery`. */
  ask(peer: PeerId, signal: AbortSignal): Promise<void>
  /** Whether more peers are wanted at all. */
  wanted(): boolean
}

/**
 * While peers are wanted, asks one connected peer after the other for its neighbours: new ones first, then all in turn.
 *
 * kad-dht looks for neighbours at its start and then every five minutes, which leaves nodes that start together unaware
 * of each other until then. Its lookup asks and dials twenty peers, where a node needs a dozen and one answer names
 * twenty.
 */
export class DhtDiscovery implements Service {
  readonly name = 'neighbourhood'
  readonly #init: DhtDiscoveryInit
  readonly #task: Task
  /** Both sets are in query order, so a peer that keeps reconnecting cannot overtake other new peers. */
  readonly #unasked = new Set<Connection>()
  readonly #asked = new Set<Connection>()
  /** The number of rounds in a row that left no new peer to ask. */
  #quietRounds = Infinity

  constructor(init: DhtDiscoveryInit) {
    this.#init = init
    const pauseMs = (): number => backoffMs(this.#quietRounds, PAUSE_MS, LONGEST_PAUSE_MS)
    this.#task = new Task(
      {
        name: 'find neighbours',
        get everyMs() {
          return pauseMs()
        },
        isPunctual: true,
        run: (signal) => this.#askNext(signal),
      },
      init.scheduler,
    )
  }

  async start(): Promise<void> {
    this.#init.libp2p.addEventListener('peer:identify', this.#onPeer)
    this.#task.start(LONGEST_PAUSE_MS)
  }

  async stop(): Promise<void> {
    this.#init.libp2p.removeEventListener('peer:identify', this.#onPeer)
    void this.#task.stop()
  }

  readonly #onPeer = ({ detail: { connection, protocols } }: CustomEvent<IdentifyResult>): void => {
    // A peer identifies itself again with each protocol or address that it gains.
    if (!protocols.includes(this.#init.protocol) || this.#asked.has(connection)) return
    this.#dropClosed()
    this.#unasked.add(connection)
    if (this.#quietRounds === 0) return
    this.#quietRounds = 0
    this.#task.wake(PAUSE_MS)
  }

  async #askNext(stopped: AbortSignal): Promise<void> {
    this.#dropClosed()
    const isWanted = this.#init.wanted()
    const [next] = this.#unasked.size > 0 ? this.#unasked : this.#asked
    if (isWanted && next !== undefined) await this.#ask(next, stopped)
    const isAnyNew = isWanted && this.#unasked.size > 0
    this.#quietRounds = isAnyNew ? 0 : this.#quietRounds + 1
  }

  async #ask(connection: Connection, stopped: AbortSignal): Promise<void> {
    this.#unasked.delete(connection)
    this.#asked.delete(connection)
    this.#asked.add(connection)
    const signal = anySignal([stopped, AbortSignal.timeout(ANSWER_TIMEOUT_MS)])
    try {
      await this.#init.ask(connection.remotePeer, signal)
    } catch (error) {
      this.#init.logger.forComponent('kairos:neighbourhood')(
        '%p did not say whom it knows: %s',
        connection.remotePeer,
        codeOf(error),
      )
    }
  }

  #dropClosed(): void {
    for (const connections of [this.#unasked, this.#asked])
      for (const connection of connections) if (connection.status !== 'open') connections.delete(connection)
  }
}
