import { Semaphore } from '../../../protocols/shared/semaphore.ts'
import type { Database } from './database.ts'
import type { Key, Sublevel, Write, WriteOptions } from './sublevel.ts'

type Parts = Parameters<Database['batch']>[0]

/** The part of a database that a store reads and writes through. */
export type Batches = Pick<Database, 'sublevel' | 'batch'>

/**
 * Holds the batches that need no sync in memory, and writes what is left of them with the next synced batch. A row that is
 * replaced or deleted by then never reaches the disk. A crash leaves the state after an earlier batch.
 */
export class DeferredWrites implements Batches {
  readonly #database: Batches
  readonly #limits: { delayMs: number; bytes: number }
  /** The last write of each key, by sublevel. */
  readonly #held = new Map<string, Map<string, Write>>()
  #bytes = 0
  readonly #turn = new Semaphore(1)
  #timer: NodeJS.Timeout | undefined

  constructor(database: Batches, limits: { delayMs: number; bytes: number }) {
    this.#database = database
    this.#limits = limits
  }

  /** The caller must not change the values afterwards. */
  batch(parts: Parts, { sync = true }: WriteOptions = {}): Promise<void> {
    return this.#turn.run(async () => {
      for (const { sublevel, writes } of parts) for (const write of writes) this.#hold(sublevel.name, write)
      if (sync || this.#bytes > this.#limits.bytes) return this.#write()
      // A database that cannot be written stops the node by itself.
      this.#timer ??= setTimeout(() => void this.batch([]).catch(() => undefined), this.#limits.delayMs).unref()
    })
  }

  sublevel(name: string): Sublevel {
    const sublevel = this.#database.sublevel(name)
    const read = <T>(key: Key, stored: () => T): Uint8Array | undefined | T => {
      const write = this.#held.get(name)?.get(nameOf(key))
      return write === undefined ? stored() : write.type === 'put' ? write.value : undefined
    }
    const get = async (key: Key) => read(key, () => sublevel.get(key))
    const batch = (writes: Write[], options?: WriteOptions) => this.batch([{ sublevel, writes }], options)
    return {
      name,
      get,
      getSync: (key) => read(key, () => sublevel.getSync(key)),
      has: async (key) => (await get(key)) !== undefined,
      put: (key, value, options) => batch([{ type: 'put', key, value }], options),
      del: (key, options) => batch([{ type: 'del', key }], options),
      batch,
      entries: (range) => this.#listed(name, () => sublevel.entries(range)),
      keys: (range) => this.#listed(name, () => sublevel.keys(range)),
    }
  }

  async *#listed<T>(name: string, list: () => AsyncIterable<T>): AsyncGenerator<T> {
    if (this.#held.has(name)) await this.batch([])
    yield* list()
  }

  #hold(name: string, write: Write): void {
    const held = this.#held.get(name) ?? new Map<string, Write>()
    const key = nameOf(write.key)
    const isNeeded = write.type === 'put' || this.#database.sublevel(name).getSync(write.key) !== undefined
    this.#bytes += (isNeeded ? sizeOf(write) : 0) - sizeOf(held.get(key))
    if (isNeeded) this.#held.set(name, held.set(key, write))
    else held.delete(key)
  }

  async #write(): Promise<void> {
    clearTimeout(this.#timer)
    this.#timer = undefined
    const partOf = ([name, held]: [string, Map<string, Write>]) => ({
      sublevel: this.#database.sublevel(name),
      writes: [...held.values()],
    })
    await this.#database.batch(Array.from(this.#held, partOf))
    this.#held.clear()
    this.#bytes = 0
  }
}

function nameOf(key: Key): string {
  return Buffer.from(key).toString('latin1')
}

function sizeOf(write: Write | undefined): number {
  return write === undefined ? 0 : write.key.length + (write.type === 'put' ? write.value.length : 0)
}
