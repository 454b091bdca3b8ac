import type { ComponentLogger, Connection, IdentifyResult, Libp2p } from '@libp2p/interface'
import type { KadDHT } from '@libp2p/kad-dht'
import { codeOf } from '../../protocols/shared/errors.ts'
import type { Service } from '../host/service.ts'

/** Peers that arrive together are asked together. */
const SETTLE_MS = 500
const LOOKUP_TIMEOUT_MS = 10_000
const RETRY_MS = 10_000

export interface DhtDiscoveryInit {
  libp2p: Libp2p
  dht: Pick<KadDHT, 'getClosestPeers'>
  logger: ComponentLogger
  /** Whether more peers are wanted at all. */
  wanted(): boolean
}

/**
 * Asks the DHT for this node's own neighbours whenever a peer has joined: kad-dht does so at its start and
 * then every five minutes, which leaves those who come together strangers until then. What it finds goes
 * through `peer:discovery`.
 */
export class DhtDiscovery implements Service {
  readonly name = 'neighbourhood'
  readonly #init: DhtDiscoveryInit
  readonly #stopped = new AbortController()
  readonly #identified = new WeakSet<Connection>()
  #timer: NodeJS.Timeout | undefined
  #isSettling = false
  #isLooking = false
  #isDue = false

  constructor(init: DhtDiscoveryInit) {
    this.#init = init
  }

  async start(): Promise<void> {
    this.#init.libp2p.addEventListener('peer:identify', this.#soon)
  }

  async stop(): Promise<void> {
    this.#init.libp2p.removeEventListener('peer:identify', this.#soon)
    this.#stopped.abort()
    clearTimeout(this.#timer)
  }

  readonly #soon = ({ detail: { connection } }: CustomEvent<IdentifyResult>): void => {
    // A peer identifies itself again with each protocol or address that it gains.
    const isNew = !this.#identified.has(connection)
    this.#identified.add(connection)
    if (this.#isLooking) this.#isDue ||= isNew
    else if (isNew) this.#lookIn(SETTLE_MS)
  }

  #lookIn(ms: number): void {
    // Those who come together are looked for together; a retry waits for nobody.
    if (!this.#init.wanted() || this.#isSettling) return
    this.#isSettling = ms === SETTLE_MS
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => void this.#look(), ms)
  }

  async #look(): Promise<void> {
    this.#isSettling = false
    this.#isLooking = true
    this.#isDue = false
    const isAnswered = await this.#lookUp()
    this.#isLooking = false
    if (this.#stopped.signal.aborted) return
    if (this.#isDue) this.#lookIn(SETTLE_MS)
    else if (!isAnswered && this.#init.libp2p.getPeers().length > 0) this.#lookIn(RETRY_MS)
  }

  /** @returns whether anybody answered: the DHT gives nothing where all have failed */
  async #lookUp(): Promise<boolean> {
    const { libp2p, dht, logger, wanted } = this.#init
    const signal = AbortSignal.any([this.#stopped.signal, AbortSignal.timeout(LOOKUP_TIMEOUT_MS)])
    let isAnswered = false
    try {
      // `libp2p.peerRouting` would then look for each of those who are known already.
      for await (const event of dht.getClosestPeers(libp2p.peerId.toMultihash().bytes, { signal })) {
        isAnswered ||= event.name === 'PEER_RESPONSE'
        // It dials whomever it asks: of many nodes that start together, each would be dialled by most.
        if (isAnswered && !wanted()) break
      }
    } catch (error) {
      logger.forComponent('kairos:neighbourhood')('lookup failed: %s', codeOf(error))
    }
    return isAnswered
  }
}
