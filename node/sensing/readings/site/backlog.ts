import { CodedError } from '../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { Sublevel, Write } from '../../../base/storage/sublevel.ts'
import { areReadings, fromBytes, toBytes, type Columns } from '../format/columns.ts'
import { countOf, PLAIN, rowsOf, tableFromBytes, tableOf, tableToBytes, united, type Table } from '../format/table.ts'

const ROW_READINGS = 65_536
/** What a row costs beside its readings. */
const ROW_BYTES = 64
const TAKEN_READINGS = 524_288
const TAKEN_BYTES = 33_554_432
const TAKEN_ROWS = 16_384
const NUMBER_DIGITS = 16
const UTC_SUFFIX = '/utc'
/** Deleted rows fill the disk and slow every scan, so they are compacted once they have this size. */
const COMPACT_AFTER_BYTES = 8_388_608

export const KINDS = ['live', 'imported'] as const
type Kind = (typeof KINDS)[number]

/** Some rows of a backlog. */
export interface BacklogRows {
  table: Table
  keys: string[]
  /** Whether all their times come from GNSS or PTP. */
  isUtc: boolean
}

/** Runs a write of so many bytes, or throws if the site has no room for it. */
export type Room = (bytes: number, write: () => Promise<void>) => Promise<void>

/**
 * The readings of one signal that the cell has not confirmed, as rows in the node's database. A row's key is
 * `row/SIGNAL/KIND/NUMBER/COUNT`, followed by `/utc` if its times are exact, or by `/BYTES` if it has series.
 * While `importing/SIGNAL` exists, the imported rows from that number on do not count.
 * While `compact/SIGNAL` exists, a compaction of the deleted rows is due. `drained/SIGNAL` is the cell's time at the end
 * of the last whole hand-in.
 */
export class Backlog {
  readings = 0
  bytes = 0
  /** The number of the next row. */
  next = 0
  /** The rows with numbers below `before` are from before the start, and the last hand-in before it was at `drainedMs`. */
  found: { before: number; drainedMs: number } | undefined
  readonly #store: Sublevel
  readonly #name: string
  readonly #room: Room
  readonly #writes = new Set<Promise<void>>()
  readonly #imports = new Semaphore(1)
  #importingFrom: number | undefined
  #deletedBytes = 0

  constructor(store: Sublevel, name: string, room: Room) {
    this.#store = store
    this.#name = name
    this.#room = room
  }

  get isEmpty(): boolean {
    return this.bytes === 0 && this.#imports.used === 0
  }

  async open(): Promise<void> {
    const prefix = `row/${this.#name}/`
    for await (const key of this.#store.keys({ gt: prefix, lt: `${prefix}~` })) {
      const { number, count, bytes } = parse(Buffer.from(key).toString())
      this.next = Math.max(this.next, number + 1)
      this.readings += count
      this.bytes += bytes
    }
    const drained = this.next === 0 ? undefined : await this.#store.get(this.#drainedMark)
    if (drained !== undefined) this.found = { before: this.next, drainedMs: Number(Buffer.from(drained).toString()) }
    if (await this.#store.has(this.#compactionMark)) this.#deletedBytes = COMPACT_AFTER_BYTES
    const mark = await this.#store.get(this.#mark)
    if (mark !== undefined) this.readings -= await this.#undoImport(Number(Buffer.from(mark).toString()))
  }

  /** Resolves when the readings are durable. */
  append(readings: Columns | Table, isUtc = false): Promise<void> {
    const table = tableOf(readings)
    const write = this.#write('live', table, isUtc).then(() => void (this.readings += countOf(table)))
    this.#writes.add(write)
    return write.finally(() => this.#writes.delete(write))
  }

  /** Resolves when the appends that have begun have ended. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.#writes)
  }

  /** Stores all batches or none. @returns the number of readings */
  import(batches: AsyncIterable<Columns | Table>): Promise<number> {
    return this.#imports.run(async () => {
      // An import that could not be undone must not be completed by this one.
      if (this.#importingFrom !== undefined) await this.#undoImport(this.#importingFrom)
      const from = (this.#importingFrom = this.next)
      let count = 0
      try {
        await this.#store.put(this.#mark, Buffer.from(String(from)))
        for await (const batch of batches) {
          const table = tableOf(batch)
          if (!table.values().every(areReadings))
            throw new CodedError('E_READINGS_INVALID', 'a time or a value is out of range')
          await this.#write('imported', table)
          count += countOf(table)
        }
        await this.#store.del(this.#mark)
      } catch (error) {
        await this.#undoImport(from)
        throw error
      }
      this.#importingFrom = undefined
      this.readings += count
      return count
    })
  }

  /** Yields the rows with numbers below `before`, oldest first, in portions that fit into memory. */
  async *portions(kind: Kind, before: number): AsyncGenerator<BacklogRows> {
    const lt = this.#key(kind, Math.min(before, (kind === 'imported' ? this.#importingFrom : undefined) ?? before))
    for (let gt = this.#key(kind, 0); ;) {
      const [rows, keys] = [[] as Table[], [] as string[]]
      let [count, bytes] = [0, 0]
      for await (const [key, value] of this.#store.entries({ gt, lt, limit: TAKEN_ROWS })) {
        keys.push((gt = Buffer.from(key).toString()))
        const row = parse(gt)
        rows.push(row.hasSeries ? tableFromBytes(value) : tableOf(fromBytes(value)))
        if ((count += row.count) >= TAKEN_READINGS || (bytes += row.bytes) >= TAKEN_BYTES) break
      }
      if (keys.length === 0) return
      yield { table: united(rows), keys, isUtc: keys.every((key) => key.endsWith(UTC_SUFFIX)) }
    }
  }

  /** Call this only when the cell holds the readings of these rows. */
  async drop(keys: readonly string[]): Promise<void> {
    const count = await this.#delete(keys)
    this.readings -= count
  }

  /** @param cellMs - undefined for a signal that is forgotten */
  async noteDrained(cellMs: number | undefined): Promise<void> {
    if (cellMs === undefined) await this.#store.del(this.#drainedMark)
    else await this.#store.put(this.#drainedMark, Buffer.from(String(cellMs)))
    this.found = undefined
  }

  /** Compacts the range of this signal's rows if enough of them were deleted. */
  async reclaim(compact: (from: Uint8Array, to: Uint8Array) => Promise<void>): Promise<void> {
    if (this.#deletedBytes < COMPACT_AFTER_BYTES) return
    this.#deletedBytes = 0
    await compact(Buffer.from(`row/${this.#name}/`), Buffer.from(`row/${this.#name}/~`))
    await this.#store.del(this.#compactionMark)
  }

  get #drainedMark(): string {
    return `drained/${this.#name}`
  }

  get #compactionMark(): string {
    return `compact/${this.#name}`
  }

  get #mark(): string {
    return `importing/${this.#name}`
  }

  #key(kind: Kind, number: number): string {
    return `row/${this.#name}/${kind}/${String(number).padStart(NUMBER_DIGITS, '0')}`
  }

  async #write(kind: Kind, table: Table, isUtc = false): Promise<void> {
    const writes: Write[] = []
    let bytes = 0
    const [count, isPlain] = [countOf(table), table.size === 1 && table.has(PLAIN)]
    for (let at = 0; at < count; at += ROW_READINGS) {
      const row = count <= ROW_READINGS ? table : rowsOf(table, at, at + ROW_READINGS)
      const value = isPlain ? toBytes(row.get(PLAIN)!) : tableToBytes(row)
      const suffix = isPlain ? (isUtc ? UTC_SUFFIX : '') : `/${value.length}`
      writes.push({ type: 'put', key: `${this.#key(kind, this.next++)}/${countOf(row)}${suffix}`, value })
      bytes += value.length + ROW_BYTES
    }
    this.bytes += bytes
    try {
      await this.#room(bytes, () => this.#store.batch(writes))
    } catch (error) {
      this.bytes -= bytes
      throw error
    }
  }

  /** Rows that return after a power cut add nothing, and the next `noteDrained` syncs. So this needs no sync. */
  async #delete(keys: readonly string[]): Promise<number> {
    const count = keys.reduce((sum, key) => sum + parse(key).count, 0)
    const bytes = keys.reduce((sum, key) => sum + parse(key).bytes, 0)
    const writes = keys.map((key): Write => ({ type: 'del', key }))
    if (this.#deletedBytes + bytes >= COMPACT_AFTER_BYTES)
      writes.push({ type: 'put', key: this.#compactionMark, value: Uint8Array.of(1) })
    await this.#store.batch(writes, { sync: false })
    this.bytes -= bytes
    this.#deletedBytes += bytes
    return count
  }

  /** @returns the number of readings that were deleted */
  async #undoImport(from: number): Promise<number> {
    const range = { gt: this.#key('imported', from), lt: this.#key('imported', this.next) }
    const keys = []
    for await (const key of this.#store.keys(range)) keys.push(Buffer.from(key).toString())
    const count = await this.#delete(keys)
    await this.#store.del(this.#mark)
    this.#importingFrom = undefined
    return count
  }
}

function parse(key: string): { number: number; count: number; bytes: number; hasSeries: boolean } {
  const [, , , number = NaN, count = NaN, size = NaN] = key.split('/').map(Number)
  const hasSeries = size > 0
  return { number, count, bytes: (hasSeries ? size : 16 * count) + ROW_BYTES, hasSeries }
}
