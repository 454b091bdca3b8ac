import { Libp2pRecord } from '@libp2p/record'
import type { AbortOptions } from '@libp2p/interface'
import { BaseDatastore } from 'datastore-core'
import { Key, type Batch, type Datastore, type KeyQuery, type Pair, type Query } from 'interface-datastore'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import * as Digest from 'multiformats/hashes/digest'
import { encode as varint } from 'uint8-varint'
import { fromString } from 'uint8arrays/from-string'
import { toString } from 'uint8arrays/to-string'
import { AsyncLocalStorage } from 'node:async_hooks'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import {
  MAX_PROVIDER_RECORDS,
  MAX_PROVIDER_RECORDS_PER_PEER,
  MAX_VALUE_RECORDS,
  MAX_VALUE_RECORDS_PER_PEER,
} from '../limits.ts'
import type { DhtNamespace } from '../../../base/host/network-hooks.ts'

/** The peer id of the current message's sender. kad-dht does not say who sent a value. */
export const sender = new AsyncLocalStorage<string>()

export type { DhtNamespace }

const RECORD_PREFIX = '/dht/record/'
const PROVIDER_PREFIX = '/dht/provider/'
/** kad-dht does not serve older values, but removes one only when it is requested. */
const VALUE_AGE_MS = 48 * 3_600_000
const SWEEP_MS = 600_000
/** Marks a root that is not announced yet. It is the varint of a time in 1970, which kad-dht treats as overdue. */
const UNTOLD = Uint8Array.of(0)

/**
 * Adds to libp2p's datastore the checks that kad-dht lacks: a valid but older record never replaces a newer one, and no
 * peer can fill the provider and value tables. This node's own roots do not count towards the limits. kad-dht announces
 * them again each day, and roots that are no longer stored are dropped when it reads them.
 */
export class DhtDatastore extends BaseDatastore {
  readonly #inner: Datastore
  readonly #self: string
  readonly #namespaces: Record<string, DhtNamespace>
  readonly #holds: (root: CID) => Promise<boolean>
  readonly #providers = new Map<string, Set<string>>()
  #providerCount = 0
  /** Maps the key of each value to the peer that sent it. The sender is unknown for values from before a restart. */
  readonly #values = new Map<string, string | undefined>()
  #sweptAt = -Infinity

  /** @param holds - whether the block of a root is here */
  constructor(
    inner: Datastore,
    self: string,
    namespaces: Record<string, DhtNamespace>,
    holds: (root: CID) => Promise<boolean> = async () => true,
  ) {
    super()
    this.#holds = holds
    this.#inner = inner
    this.#self = self
    this.#namespaces = namespaces
  }

  /** Counts the records already on disk; to be called before the first put. */
  async load(): Promise<void> {
    for await (const key of this.#inner.queryKeys({ prefix: PROVIDER_PREFIX })) this.#count(key)
    for await (const key of this.#inner.queryKeys({ prefix: RECORD_PREFIX }))
      this.#values.set(key.toString(), undefined)
  }

  /** @throws {CodedError} E_DHT_STALE_RECORD, E_DHT_FULL: the sender sees a reset stream, and does not count on this node */
  override async put(key: Key, value: Uint8Array, options?: AbortOptions): Promise<Key> {
    const name = key.toString()
    if (name.startsWith(RECORD_PREFIX)) {
      await this.#refuseRollback(key, value)
      const from = sender.getStore()
      if (!(await this.#hasRoom(name, from))) {
        if (from === undefined) return key
        throw new CodedError('E_DHT_FULL', 'the DHT has reached its limit of values, for this peer or in total')
      }
      if (!this.#values.has(name)) this.#values.set(name, from)
    }
    if (name.startsWith(PROVIDER_PREFIX) && !this.#count(key)) return key
    return this.#inner.put(key, value, options)
  }

  override async get(key: Key, options?: AbortOptions): Promise<Uint8Array> {
    return this.#inner.get(key, options)
  }

  override async has(key: Key, options?: AbortOptions): Promise<boolean> {
    return this.#inner.has(key, options)
  }

  override async delete(key: Key, options?: AbortOptions): Promise<void> {
    if (key.toString().startsWith(PROVIDER_PREFIX)) this.#uncount(key)
    this.#values.delete(key.toString())
    await this.#inner.delete(key, options)
  }

  /** The batch is atomic, except that DHT records are checked and stored one by one. */
  override batch(): Batch {
    const inner = this.#inner.batch()
    let records: Pair[] = []
    return {
      put: (key, value) => {
        if (key.toString().startsWith('/dht/')) records.push({ key, value })
        else inner.put(key, value)
      },
      delete: (key) => {
        this.#uncount(key)
        inner.delete(key)
      },
      commit: async (options) => {
        const put = records
        records = []
        for (const { key, value } of put) await this.put(key, value, options)
        await inner.commit(options)
      },
    }
  }

  override async *query(query: Query, options?: AbortOptions): AsyncGenerator<Pair> {
    for await (const pair of this.#inner.query(query, options)) {
      const root = this.#ownRoot(pair.key)
      if (root === undefined || (await this.#holds(root))) yield pair
      else await this.delete(pair.key)
    }
  }

  /** Stores a value as kad-dht does. @throws as `put` */
  async keepValue(key: Uint8Array, value: Uint8Array): Promise<void> {
    await this.put(valueKey(key), new Libp2pRecord(key, value, new Date(machineTime())).serialize())
  }

  /** Returns the value that this node stores, without checking it. */
  async keptValue(key: Uint8Array): Promise<Uint8Array | undefined> {
    if (!(await this.has(valueKey(key)))) return undefined
    return Libp2pRecord.deserialize(await this.get(valueKey(key))).value
  }

  /** Marks a root as unannounced. The mark survives a restart. */
  async tellLater(root: CID): Promise<void> {
    await this.#inner.put(this.#keyOf(root), UNTOLD)
  }

  /** Records that roots were announced, in kad-dht's format, so that kad-dht announces them again when they are due. */
  async told(roots: readonly CID[]): Promise<void> {
    const batch = this.#inner.batch()
    for (const root of roots) batch.put(this.#keyOf(root), varint(machineTime()))
    await batch.commit()
  }

  /** Yields this node's unannounced roots. */
  async *untold(): AsyncGenerator<CID> {
    for await (const { key, value } of this.#inner.query({ prefix: PROVIDER_PREFIX })) {
      const root = value[0] === 0 ? this.#ownRoot(key) : undefined
      if (root !== undefined) yield root
    }
  }

  override queryKeys(query: KeyQuery, options?: AbortOptions): AsyncGenerator<Key> {
    return this.#inner.queryKeys(query, options) as AsyncGenerator<Key>
  }

  /** @throws {CodedError} E_DHT_STALE_RECORD */
  async #refuseRollback(key: Key, value: Uint8Array): Promise<void> {
    if (!(await this.#inner.has(key))) return
    const stored = await this.#sequenceOf(await this.#inner.get(key))
    if (stored !== undefined && ((await this.#sequenceOf(value)) ?? -1n) < stored) {
      throw new CodedError('E_DHT_STALE_RECORD', 'a newer record is stored')
    }
  }

  async #hasRoom(name: string, from: string | undefined): Promise<boolean> {
    const isFull = () => !this.#values.has(name) && (this.#values.size >= MAX_VALUE_RECORDS || this.#hasSentMost(from))
    if (!isFull()) return true
    if (performance.now() - this.#sweptAt > SWEEP_MS) {
      this.#sweptAt = performance.now()
      for await (const { key, value } of this.#inner.query({ prefix: RECORD_PREFIX }))
        if (machineTime() - Libp2pRecord.deserialize(value).timeReceived.getTime() > VALUE_AGE_MS)
          await this.delete(key)
    }
    return !isFull()
  }

  #hasSentMost(from: string | undefined): boolean {
    if (from === undefined) return false
    let sent = 0
    for (const other of this.#values.values()) if (other === from) sent += 1
    return sent >= MAX_VALUE_RECORDS_PER_PEER
  }

  async #sequenceOf(bytes: Uint8Array): Promise<bigint | undefined> {
    const record = Libp2pRecord.deserialize(bytes)
    return this.#namespaces[toString(record.key).split('/')[1] ?? '']?.sequence(record.value)
  }

  #keyOf(root: CID): Key {
    return new Key(`${PROVIDER_PREFIX}${toString(root.multihash.bytes, 'base32')}/${this.#self}`)
  }

  #ownRoot(key: Key): CID | undefined {
    if (!key.toString().startsWith(PROVIDER_PREFIX)) return undefined
    const { root, peerId } = providerOf(key)
    return peerId === this.#self ? CID.createV1(raw.code, Digest.decode(fromString(root, 'base32'))) : undefined
  }

  /** @returns whether there is room */
  #count(key: Key): boolean {
    const { peerId, root } = providerOf(key)
    if (peerId === this.#self) return true
    const roots = this.#providers.get(peerId) ?? new Set()
    if (roots.has(root)) return true
    if (roots.size >= MAX_PROVIDER_RECORDS_PER_PEER || this.#providerCount >= MAX_PROVIDER_RECORDS) return false
    this.#providers.set(peerId, roots.add(root))
    this.#providerCount += 1
    return true
  }

  #uncount(key: Key): void {
    const { peerId, root } = providerOf(key)
    const roots = this.#providers.get(peerId)
    if (roots?.delete(root) !== true) return
    this.#providerCount -= 1
    if (roots.size === 0) this.#providers.delete(peerId)
  }
}

function valueKey(key: Uint8Array): Key {
  return new Key(`${RECORD_PREFIX}${toString(key, 'base32')}`)
}

/** `/dht/provider/<root>/<peer id>` */
function providerOf(key: Key): { root: string; peerId: string } {
  const [root = '', peerId = ''] = key.toString().slice(PROVIDER_PREFIX.length).split('/')
  return { root, peerId }
}
