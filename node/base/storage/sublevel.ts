import type { ClassicLevel } from 'classic-level'
import { seal, unseal } from './checksum.ts'
import type { Commit } from './group-commit.ts'

/** Text keys are UTF-8; keys sort by their bytes. */
export type Key = string | Uint8Array

export type Write = { type: 'put'; key: Key; value: Uint8Array } | { type: 'del'; key: Key }

export interface WriteOptions {
  /** Whether the write must survive a power cut. The default is true. */
  sync?: boolean
}

export interface SublevelOptions {
  /**
   * The caller verifies the values itself, as with content and its hash. They get no checksum, and a damaged one throws
   * E_STORAGE_CORRUPT without stopping the node. The default is false.
   */
  selfChecked?: boolean
}

/** Bounds of keys, and how many of them. */
export interface Range {
  gt?: Key
  gte?: Key
  lt?: Key
  lte?: Key
  reverse?: boolean
  limit?: number
}

/** A key space of its own within the one database. All reads are checked against their checksum. */
export interface Sublevel {
  readonly name: string
  /** @throws {CodedError} E_STORAGE_CORRUPT */
  get(key: Key): Promise<Uint8Array | undefined>
  /** Reads on the event loop, however long the disk takes. @throws {CodedError} E_STORAGE_CORRUPT */
  getSync(key: Key): Uint8Array | undefined
  has(key: Key): Promise<boolean>
  put(key: Key, value: Uint8Array, options?: WriteOptions): Promise<void>
  del(key: Key, options?: WriteOptions): Promise<void>
  /** All or nothing. */
  batch(writes: Write[], options?: WriteOptions): Promise<void>
  /** In the order of the keys, as of the time of the call. */
  entries(range?: Range): AsyncIterable<[key: Uint8Array, value: Uint8Array]>
  keys(range?: Range): AsyncIterable<Uint8Array>
}

/** What the database does for its sublevels. */
export interface SublevelHost {
  commit(commit: Commit<LevelOperation>): Promise<void>
  /** @param key - with the prefix of its sublevel */
  read(key: Uint8Array): Stored | Promise<Stored>
  readSync(key: Uint8Array): Stored
  /** Turns a failed read into an error of ours, and stops the node where the store is broken. */
  readFailed(error: unknown): unknown
  /** Turns a failed read into an error of ours. */
  explain(error: unknown): unknown
}

export type Level = ClassicLevel<Key, Uint8Array>
export type LevelSublevel = ReturnType<typeof openLevelSublevel>
/** Its key has the prefix of its sublevel. */
export type LevelOperation = { type: 'put'; key: Uint8Array; value: Uint8Array } | { type: 'del'; key: Uint8Array }
type Stored = Uint8Array | undefined

export function openLevelSublevel(level: Level, name: string) {
  return level.sublevel<Key, Uint8Array>(name, { keyEncoding: 'view', valueEncoding: 'view' })
}

export class LevelBackedSublevel implements Sublevel {
  readonly name: string
  readonly #level: LevelSublevel
  readonly #host: SublevelHost
  readonly #selfChecked: boolean
  readonly #prefix: Uint8Array

  constructor(name: string, level: LevelSublevel, host: SublevelHost, options: SublevelOptions = {}) {
    this.name = name
    this.#level = level
    this.#host = host
    this.#selfChecked = options.selfChecked ?? false
    this.#prefix = Buffer.from(level.prefix)
  }

  async get(key: Key): Promise<Uint8Array | undefined> {
    try {
      const bytes = toBytes(key)
      const sealed = await this.#host.read(this.#prefixed(bytes))
      return sealed === undefined ? undefined : this.#unseal(bytes, sealed)
    } catch (error) {
      throw this.#readFailed(error)
    }
  }

  getSync(key: Key): Uint8Array | undefined {
    try {
      const bytes = toBytes(key)
      const sealed = this.#host.readSync(this.#prefixed(bytes))
      return sealed === undefined ? undefined : this.#unseal(bytes, sealed)
    } catch (error) {
      throw this.#readFailed(error)
    }
  }

  async has(key: Key): Promise<boolean> {
    try {
      return (await this.#host.read(this.#prefixed(toBytes(key)))) !== undefined
    } catch (error) {
      throw this.#readFailed(error)
    }
  }

  put(key: Key, value: Uint8Array, options?: WriteOptions): Promise<void> {
    return this.batch([{ type: 'put', key, value }], options)
  }

  del(key: Key, options?: WriteOptions): Promise<void> {
    return this.batch([{ type: 'del', key }], options)
  }

  batch(writes: Write[], options?: WriteOptions): Promise<void> {
    return this.#host.commit(this.prepare(writes, options))
  }

  /** Copies and seals the values, so that a caller may use its buffers again. */
  prepare(writes: Write[], options: WriteOptions = {}): Commit<LevelOperation> {
    const operations = writes.map((write) => this.#operation(write))
    return {
      operations,
      bytes: operations.reduce((sum, operation) => sum + sizeOf(operation), 0),
      sync: options.sync ?? true,
    }
  }

  async *entries(range: Range = {}): AsyncGenerator<[Uint8Array, Uint8Array]> {
    try {
      for await (const [key, sealed] of this.#level.iterator(range)) {
        const bytes = toBytes(key)
        yield [bytes, this.#unseal(bytes, sealed)]
      }
    } catch (error) {
      throw this.#readFailed(error)
    }
  }

  async *keys(range: Range = {}): AsyncGenerator<Uint8Array> {
    try {
      for await (const key of this.#level.keys(range)) yield toBytes(key)
    } catch (error) {
      throw this.#readFailed(error)
    }
  }

  #operation(write: Write): LevelOperation {
    const key = toBytes(write.key)
    if (write.type === 'del') return { type: 'del', key: this.#prefixed(key) }
    const value = this.#selfChecked ? Buffer.from(write.value) : seal(key, write.value)
    return { type: 'put', key: this.#prefixed(key), value }
  }

  /**
   * Uses Node's buffer pool. The library's sublevel allocates an ArrayBuffer per key, which costs more than the read.
   */
  #prefixed(key: Uint8Array): Uint8Array {
    const prefixed = Buffer.allocUnsafe(this.#prefix.byteLength + key.byteLength)
    prefixed.set(this.#prefix)
    prefixed.set(key, this.#prefix.byteLength)
    return prefixed
  }

  #unseal(key: Uint8Array, sealed: Uint8Array): Uint8Array {
    return this.#selfChecked ? sealed : unseal(key, sealed)
  }

  #readFailed(error: unknown): unknown {
    return this.#selfChecked ? this.#host.explain(error) : this.#host.readFailed(error)
  }
}

function sizeOf(operation: LevelOperation): number {
  return operation.key.byteLength + (operation.type === 'put' ? operation.value.byteLength : 0)
}

function toBytes(key: Key): Uint8Array {
  return typeof key === 'string' ? Buffer.from(key) : key
}
