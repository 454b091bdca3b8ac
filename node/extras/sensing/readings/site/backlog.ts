import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import type { Sublevel, Write } from '../../../../base/storage/sublevel.ts'
import { withoutErased, type Erasure } from '../format/amendments.ts'
import { areReadings, fromBytes, ordered, toBytes, type Columns } from '../format/columns.ts'
import {
  countOf,
  mapped,
  PLAIN,
  rowsOf,
  tableFromBytes,
  tableOf,
  tableToBytes,
  united,
  type Table,
} from '../format/table.ts'
import type { Acceptance, AcceptanceClock } from './acceptance-clock.ts'

const ROW_READINGS = 65_536
/** What a row costs beside its readings. */
const ROW_BYTES = 64
const TAKEN_READINGS = 524_288
const TAKEN_BYTES = 16_777_216
const TAKEN_ROWS = 16_384
const NUMBER_DIGITS = 16
const UTC_SUFFIX = '/utc'
/** A time of acceptance that lies further in the future came from a wrong clock. */
const MAX_AHEAD_MS = 5000
/** Deleted rows fill the disk and slow every scan, so they are compacted once they have this size. */
const COMPACT_AFTER_BYTES = 8_388_608

export const KINDS = ['live', 'imported'] as const
type Kind = (typeof KINDS)[number]
type Row = { key: string; value: Uint8Array }

/** Readings, and when the first of them was accepted. */
export interface Slice {
  table: Table
  accepted: Acceptance
}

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
 * `row/SIGNAL/KIND/NUMBER/COUNT/BYTES/PROVEN/RUN`, followed by `/utc` if its times are exact. BYTES is 0 without series.
 * Releases up to 0.6.0 wrote neither that 0 nor the two times of acceptance.
 * While `importing/SIGNAL` exists, the imported rows from that number on do not count.
 * While `compact/SIGNAL` exists, a compaction of the deleted rows is due. `drained/SIGNAL` is the cell's time at the end
 * of the last whole hand-in. `erased/SIGNAL` is the time of the last erasure that is done, and `erased/SIGNAL/TIME` counts
 * the readings that a later one has removed, with `/all` once that is all. `erased/SIGNAL/known` is the time of the newest.
 */
export class Backlog {
  readings = 0
  bytes = 0
  /** The number of the next row. */
  next = 0
  /** The rows may be older than an erasure that has ended without them. */
  mayMissErasures = false
  /** The time of the last erasure that is done. */
  erasedMs = 0
  readonly #store: Sublevel
  readonly #name: string
  readonly #room: Room
  readonly clock: AcceptanceClock
  readonly #writes = new Set<Promise<void>>()
  readonly #imports = new Semaphore(1)
  #importingFrom: number | undefined
  #deletedBytes = 0
  #knownMs = 0
  #firstOfRun = 0

  constructor(store: Sublevel, name: string, room: Room, clock: AcceptanceClock) {
    this.clock = clock
    this.#store = store
    this.#name = name
    this.#room = room
  }

  get isEmpty(): boolean {
    return this.bytes === 0 && this.#imports.used === 0
  }

  async open(): Promise<void> {
    const prefix = `row/${this.#name}/`
    for await (const key of this.#store.keys({ gt: prefix, lt: `${prefix}~` })) this.#count(Buffer.from(key).toString())
    this.mayMissErasures = this.next > 0
    this.#firstOfRun = this.next
    this.#knownMs = await this.#readNumber(this.#knownMark)
    this.erasedMs = await this.#readNumber(this.#erasedMark)
    if (await this.#store.has(this.#compactionMark)) this.#deletedBytes = COMPACT_AFTER_BYTES
    const mark = await this.#store.get(this.#mark)
    if (mark !== undefined) this.readings -= await this.#undoImport(Number(Buffer.from(mark).toString()))
  }

  /** The time of acceptance is never before an erasure that the site knows of. */
  now(): Acceptance {
    const { provenMs, runMs } = this.clock.read()
    return { provenMs: Math.max(provenMs, this.#knownMs), runMs }
  }

  /** What is accepted from this call on is later than the erasure. */
  async learn({ atMs }: Erasure): Promise<void> {
    if (atMs <= this.#knownMs) return
    this.#knownMs = atMs
    await this.#store.put(this.#knownMark, Buffer.from(String(atMs)))
  }

  /** Resolves when the readings are durable. */
  append(readings: Columns | Table | Slice[], isUtc = false): Promise<void> {
    const slices = Array.isArray(readings) ? readings : [{ table: tableOf(readings), accepted: this.now() }]
    const write = this.#write('live', slices, isUtc).then(() => {
      for (const { table } of slices) this.readings += countOf(table)
    })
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
      const accepted = this.now()
      let count = 0
      try {
        await this.#store.put(this.#mark, Buffer.from(String(from)))
        for await (const batch of batches) {
          const table = tableOf(batch)
          if (!table.values().every(areReadings))
            throw new CodedError('E_READINGS_INVALID', 'a time or a value is out of range')
          await this.#write('imported', [{ table, accepted }], false)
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
    for await (const rows of this.#rows(kind, before)) {
      const keys = rows.map(({ key }) => key)
      yield { table: decodeRows(rows.splice(0)), keys, isUtc: keys.every((key) => key.endsWith(UTC_SUFFIX)) }
    }
  }

  async *#rows(kind: Kind, before: number): AsyncGenerator<Row[]> {
    const lt = this.#key(kind, Math.min(before, (kind === 'imported' ? this.#importingFrom : undefined) ?? before))
    for (let gt = this.#key(kind, 0); ;) {
      const rows: Row[] = []
      let [count, bytes] = [0, 0]
      for await (const [key, value] of this.#store.entries({ gt, lt, limit: TAKEN_ROWS })) {
        rows.push({ key: (gt = Buffer.from(key).toString()), value })
        const row = parse(gt)
        if ((count += row.count) >= TAKEN_READINGS || (bytes += row.bytes) >= TAKEN_BYTES) break
      }
      if (rows.length === 0) return
      gt = this.#key(kind, parse(gt).number + 1)
      yield rows
    }
  }

  /** Removes what an erasure names from the rows that are not proven to be later. @returns its count, with that of earlier calls */
  async erase(erasure: Erasure): Promise<number> {
    const mark = `${this.#erasedMark}/${erasure.atMs}`
    // An import that is under way is accepted when it ends.
    const before = { live: this.next, imported: this.#importingFrom ?? this.next }
    if (await this.#store.has(`${mark}/all`)) return this.#readNumber(mark)
    await this.settled()
    // A row without a credible time is only known to be newer than the last hand-in.
    const undatedMs = erasure.isPending ? 0 : await this.#readNumber(this.#drainedMark)
    const latestMs = this.now().provenMs + MAX_AHEAD_MS
    const isEarlier = ({ key }: Row): boolean => {
      const { number, accepted } = parse(key)
      const { provenMs, runMs } = accepted
      if (number >= this.#firstOfRun && this.clock.countBack(runMs) >= erasure.atMs) return false
      return (provenMs > 0 && provenMs <= latestMs ? provenMs : undatedMs) < erasure.atMs
    }
    let total = await this.#readNumber(mark)
    for (const kind of KINDS)
      for await (const rows of this.#rows(kind, before[kind])) {
        const [hit, rests] = [[] as Row[], [] as Row[]]
        for (const row of rows.filter(isEarlier)) {
          const { number, count, accepted } = parse(row.key)
          const rest = withoutErased(decodeRows([row]), [erasure])
          if (countOf(rest) === count) continue
          hit.push(row)
          if (rest.size > 0)
            rests.push(encodeRow(this.#key(kind, number), rest, row.key.endsWith(UTC_SUFFIX), accepted))
        }
        if (hit.length === 0) continue
        total += countOf(mapped(decodeRows(hit), ordered)) - countOf(mapped(decodeRows(rests), ordered))
        const puts = [...rests, { key: mark, value: Buffer.from(String(total)) }]
        const deleted = await this.#delete(
          hit.map(({ key }) => key),
          puts,
        )
        this.readings -= deleted
        for (const { key } of rests) this.#count(key)
      }
    await this.#store.put(`${mark}/all`, Uint8Array.of(1))
    return total
  }

  /** Call this when the cell has ended these erasures. */
  async noteErased(erasures: readonly Erasure[]): Promise<void> {
    const lastMs = Math.max(this.erasedMs, erasures.at(-1)!.atMs)
    const marks = erasures.flatMap(({ atMs }) => ['', '/all'].map((end) => `${this.#erasedMark}/${atMs}${end}`))
    await this.#store.batch([
      ...[...marks, this.#knownMark].map((key): Write => ({ type: 'del', key })),
      { type: 'put', key: this.#erasedMark, value: Buffer.from(String(lastMs)) },
    ])
    this.erasedMs = lastMs
    this.#knownMs = 0
  }

  /** Call this only when the cell holds the readings of these rows. */
  async drop(keys: readonly string[]): Promise<void> {
    const count = await this.#delete(keys)
    this.readings -= count
  }

  /** @param cellMs - undefined for a signal that is forgotten */
  async noteDrained(cellMs: number | undefined): Promise<void> {
    if (cellMs === undefined)
      for (const mark of [this.#drainedMark, this.#erasedMark, this.#knownMark]) await this.#store.del(mark)
    else await this.#store.put(this.#drainedMark, Buffer.from(String(cellMs)))
  }

  /** Compacts the range of this signal's rows if enough of them were deleted. */
  async reclaim(compact: (from: Uint8Array, to: Uint8Array) => Promise<void>): Promise<void> {
    if (this.#deletedBytes < COMPACT_AFTER_BYTES) return
    this.#deletedBytes = 0
    await compact(Buffer.from(`row/${this.#name}/`), Buffer.from(`row/${this.#name}/~`))
    await this.#store.del(this.#compactionMark)
  }

  #count(key: string): void {
    const { number, count, bytes } = parse(key)
    this.next = Math.max(this.next, number + 1)
    this.readings += count
    this.bytes += bytes
  }

  async #readNumber(key: string): Promise<number> {
    return Number(Buffer.from((await this.#store.get(key)) ?? []).toString())
  }

  get #erasedMark(): string {
    return `erased/${this.#name}`
  }

  get #knownMark(): string {
    return `${this.#erasedMark}/known`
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

  async #write(kind: Kind, slices: Slice[], isUtc: boolean): Promise<void> {
    const writes: Write[] = []
    let bytes = 0
    for (const { table, accepted } of slices)
      for (let at = 0, count = countOf(table); at < count; at += ROW_READINGS) {
        const row = count <= ROW_READINGS ? table : rowsOf(table, at, at + ROW_READINGS)
        const { key, value } = encodeRow(this.#key(kind, this.next++), row, isUtc, accepted)
        writes.push({ type: 'put', key, value })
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

  /** Rows that return after a power cut add nothing, and the next `noteDrained` syncs. So only an erasure needs a sync. */
  async #delete(keys: readonly string[], puts: readonly Row[] = []): Promise<number> {
    const count = keys.reduce((sum, key) => sum + parse(key).count, 0)
    const bytes = keys.reduce((sum, key) => sum + parse(key).bytes, 0)
    const writes = keys.map((key): Write => ({ type: 'del', key }))
    for (const row of puts) writes.push({ type: 'put', ...row })
    if (this.#deletedBytes + bytes >= COMPACT_AFTER_BYTES)
      writes.push({ type: 'put', key: this.#compactionMark, value: Uint8Array.of(1) })
    await this.#store.batch(writes, { sync: puts.length > 0 })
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

function encodeRow(prefix: string, table: Table, isUtc: boolean, { provenMs, runMs }: Acceptance): Row {
  const isPlain = table.size === 1 && table.has(PLAIN)
  const value = isPlain ? toBytes(table.get(PLAIN)!) : tableToBytes(table)
  const suffix = isPlain && isUtc ? UTC_SUFFIX : ''
  return { key: `${prefix}/${countOf(table)}/${isPlain ? 0 : value.length}/${provenMs}/${runMs}${suffix}`, value }
}

function decodeRows(rows: readonly Row[]): Table {
  const { plain = [], series = [] } = Object.groupBy(rows, ({ key }) => (parse(key).hasSeries ? 'series' : 'plain'))
  const tables = plain.map(({ value }) => tableOf(fromBytes(value)))
  return united([...tables, tableFromBytes(series.map(({ value }) => value))])
}

function parse(key: string): {
  number: number
  count: number
  bytes: number
  hasSeries: boolean
  accepted: Acceptance
} {
  const [, , , number = NaN, count = NaN, size = NaN, provenMs = NaN, runMs = NaN] = key.split('/').map(Number)
  const hasSeries = size > 0
  return { number, count, bytes: (hasSeries ? size : 16 * count) + ROW_BYTES, hasSeries, accepted: { provenMs, runMs } }
}
