import { decode } from '@ipld/dag-cbor'
import { encode } from '../../../../protocols/shared/dag-cbor.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { Database } from '../../../base/storage/database.ts'
import type { Range, Sublevel, Write } from '../../../base/storage/sublevel.ts'
import { startOf, timeIn, writerIn, type KeptRemark, type SaltedRemark } from './format.ts'

const ROWS_PER_BATCH = 1024

const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString()
const under = (start: string): Range => ({ gte: start, lt: `${start}\x7f` })

/**
 * The texts of memories, in the database of the journals, so that a backup has them too.
 *
 * | key        | value                                                          |
 * |------------|----------------------------------------------------------------|
 * | `r` key    | the salted remark                                              |
 * | `w` key    | the hash of a remark that a copied journal names, and that is missing |
 * | `f` key    | none: the memory is forgotten                                  |
 * | `e` key    | none: the files of the database may still have its text        |
 * | `s` origin | how far that journal has been searched for remarks             |
 */
export class RemarkStore {
  readonly #database: Database
  readonly #rows: Sublevel
  /** A text must not slip in between the check for its forgetting and its write. */
  readonly #turn = new Semaphore(1)

  constructor(database: Database) {
    this.#database = database
    this.#rows = database.sublevel('remarks')
  }

  get(key: string): SaltedRemark | undefined {
    const bytes = this.#rows.getSync(`r${key}`)
    return bytes && (decode(bytes) as SaltedRemark)
  }

  isForgotten(key: string): boolean {
    return this.#rows.getSync(`f${key}`) !== undefined
  }

  async *all(): AsyncGenerator<KeptRemark> {
    for await (const [key, bytes] of this.#rows.entries(under('r')))
      yield [textOf(key).slice(1), decode(bytes) as SaltedRemark]
  }

  /** Resolves when the remarks are durable, apart from those that are forgotten. */
  put(remarks: readonly KeptRemark[]): Promise<void> {
    return this.#write(remarks, ([key, remark]) => [
      { type: 'put', key: `r${key}`, value: encode(remark) },
      { type: 'del', key: `w${key}` },
    ])
  }

  /** Notes the remarks that are not here yet, by key and hash. */
  want(hashes: readonly (readonly [key: string, hash: string])[]): Promise<void> {
    return this.#write(hashes, async ([key, hash]) =>
      (await this.#rows.has(`r${key}`)) ? [] : [{ type: 'put', key: `w${key}`, value: Buffer.from(hash) }],
    )
  }

  /** @param writer - by default, those of all writers are listed */
  async *wanted(writer = ''): AsyncGenerator<[key: string, hash: string]> {
    for await (const [key, hash] of this.#rows.entries(under(`w${writer}`))) yield [textOf(key).slice(1), textOf(hash)]
  }

  async searchedTo(origin: string): Promise<number> {
    return Number(textOf((await this.#rows.get(`s${origin}`)) ?? Buffer.of()))
  }

  noteSearched(origin: string, size: number): Promise<void> {
    return this.#rows.put(`s${origin}`, Buffer.from(String(size)), { sync: false })
  }

  /** Resolves when no file of the database has these texts. It also finishes an erasure that a crash has interrupted. */
  async forget(keys: readonly string[]): Promise<void> {
    await this.#write(
      keys.map((key) => [key] as const),
      ([key]) => [
        ...['r', 'w'].map((letter): Write => ({ type: 'del', key: letter + key })),
        ...['f', 'e'].map((letter): Write => ({ type: 'put', key: letter + key, value: Buffer.of() })),
      ],
    )
    await this.#turn.run(async () => {
      const due = await Array.fromAsync(this.#rows.keys(under('e')), (key) => textOf(key).slice(1))
      if (due.length === 0) return
      const [first, last] = [due[0]!, due.at(-1)!]
      // A table at the deepest level is rewritten only if something above it overlaps, so the deletion is repeated.
      for (let pass = 0; pass < 2; pass++) {
        await this.#rows.batch(due.map((key) => ({ type: 'del', key: `r${key}` })))
        await this.#database.compact(this.#rows, Buffer.from(`r${first}`), Buffer.from(`r${last}\0`))
      }
      await this.#rows.batch(due.map((key) => ({ type: 'del', key: `e${key}` })))
    })
  }

  /** Deletes the texts whose entries are no longer kept. @param keptFrom - gives the time of a writer's oldest entry */
  async prune(keptFrom: (writer: string) => number): Promise<void> {
    for (const letter of 'rw')
      for (let from = letter; ;) {
        const rows = this.#rows.keys({ gte: from, lt: `${letter}\x7f`, limit: 1 })
        const [first] = await Array.fromAsync(rows, (key) => textOf(key).slice(1))
        if (first === undefined) break
        const [writer, time] = [writerIn(first), keptFrom(writerIn(first))]
        const old = { gte: letter + first, lt: letter + startOf(writer, time), limit: ROWS_PER_BATCH }
        if (timeIn(first) >= time) from = `${letter}${writer}/\x7f`
        else await this.#rows.batch(await Array.fromAsync(this.#rows.keys(old), (key): Write => ({ type: 'del', key })))
      }
  }

  #write<Row extends readonly [key: string, ...unknown[]]>(
    rows: readonly Row[],
    writesOf: (row: Row) => Write[] | Promise<Write[]>,
  ): Promise<void> {
    return this.#turn.run(async () => {
      for (let at = 0; at < rows.length; at += ROWS_PER_BATCH) {
        const some = rows.slice(at, at + ROWS_PER_BATCH)
        const writes = (
          await Promise.all(some.map(async (row) => (this.isForgotten(row[0]) ? [] : writesOf(row))))
        ).flat()
        if (writes.length > 0) await this.#rows.batch(writes)
      }
    })
  }
}
