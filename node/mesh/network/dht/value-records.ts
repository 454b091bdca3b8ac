import type { Libp2p } from '@libp2p/interface'
import type { KadDHT } from '@libp2p/kad-dht'
import type { CID } from 'multiformats/cid'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { unlessAborted } from '../../../../protocols/shared/unless-aborted.ts'
import type { DhtDatastore } from './dht-datastore.ts'

const TIMEOUT_MS = 10_000
/**
 * How long a node with known peers waits for the first connection. The wait begins at the first lookup, because the
 * node's start may take longer.
 */
const FIRST_PEER_MS = 5_000

/** Small values that the nodes of a mesh keep for each other, in its DHT; each kind is a namespace with its own check. */
export class ValueRecords {
  readonly #libp2p: Libp2p
  readonly #dht: Pick<KadDHT, 'put' | 'get'>
  /** A node without peers uses this itself, because the DHT would wait for a first peer. */
  readonly #store: DhtDatastore
  /** Until then a peer is expected. */
  #aloneFrom: number | undefined

  constructor(libp2p: Libp2p, dht: Pick<KadDHT, 'put' | 'get'>, knowsPeers: boolean, store: DhtDatastore) {
    this.#store = store
    this.#aloneFrom = knowsPeers ? undefined : 0
    this.#libp2p = libp2p
    this.#dht = dht
  }

  /** @returns how many other nodes stored the value; releases that do not know its kind refuse it */
  async put(key: Uint8Array, value: Uint8Array, signal: AbortSignal, { isLocal = false } = {}): Promise<number> {
    if (isLocal || this.#isAlone) {
      await this.#store.keepValue(key, value).catch((error: unknown) => {
        if (codeOf(error) !== 'E_DHT_STALE_RECORD') throw error
      })
      return 0
    }
    const takers = new Set<string>()
    await this.#each(
      signal,
      (until) => this.#dht.put(key, value, { signal: until }),
      (event) => {
        if (event.name === 'PEER_RESPONSE' && event.messageName === 'PUT_VALUE') takers.add(event.from.toString())
      },
    )
    return takers.size
  }

  /** @returns all values found, including damaged and outdated ones */
  async get(key: Uint8Array, signal: AbortSignal, { isLocal = false } = {}): Promise<Uint8Array[]> {
    if (!isLocal) await this.#firstPeer(signal)
    if (isLocal || this.#isAlone) return [await this.#store.keptValue(key)].filter((value) => value !== undefined)
    const found: Uint8Array[] = []
    await this.#each(
      signal,
      (until) => this.#dht.get(key, { signal: until }),
      (event) => {
        if (event.name === 'VALUE') found.push(event.value)
        if (event.name === 'PEER_RESPONSE' && event.record !== undefined) found.push(event.record.value)
      },
    )
    return found
  }

  /** Stores that this node provides a root, without telling a peer. */
  keepProvided(root: CID): Promise<void> {
    return this.#store.told([root])
  }

  get #isAlone(): boolean {
    return this.#libp2p.getPeers().length === 0
  }

  async #firstPeer(signal: AbortSignal): Promise<void> {
    this.#aloneFrom ??= performance.now() + FIRST_PEER_MS
    const leftMs = this.#aloneFrom - performance.now()
    if (leftMs <= 0 || this.#libp2p.getPeers().length > 0) return
    const { promise, resolve } = Promise.withResolvers<unknown>()
    const timer = setTimeout(resolve, leftMs)
    this.#libp2p.addEventListener('peer:connect', resolve)
    try {
      await unlessAborted(promise, signal)
    } finally {
      clearTimeout(timer)
      this.#libp2p.removeEventListener('peer:connect', resolve)
    }
  }

  /** Answers received before a query fails or times out still count, so that one lost peer does not hide the others. */
  async #each<Event>(
    signal: AbortSignal,
    ask: (until: AbortSignal) => AsyncIterable<Event>,
    hear: (event: Event) => void,
  ): Promise<void> {
    try {
      for await (const event of ask(anySignal([signal, AbortSignal.timeout(TIMEOUT_MS)]))) hear(event)
    } catch {
      signal.throwIfAborted()
    }
  }
}
