import type { Sublevel, Write } from '../../base/storage/sublevel.ts'
import { keyOf, numberOf } from './rows.ts'
import { decodeSummary, encodeSummary, joined, type Summary } from './summary.ts'

const SUMMARY = 's'
/** The number of summaries of one level that form one summary of the next. */
const GROUP = 8
/** More levels than any journal needs: 8¹² bundles hold 2⁴⁴ entries. */
const LEVELS = 12

/** Keeps a summary of each full bundle, of each eight bundles, and so on, so that a long range needs few reads. */
export class Sums {
  readonly #rows: Sublevel
  /** The last summaries of each level, which do not yet form a summary of the next level. */
  readonly #open: Summary[][] = Array.from({ length: LEVELS }, () => [])
  #count = 0

  private constructor(rows: Sublevel) {
    this.#rows = rows
  }

  /** The number of full bundles. */
  get count(): number {
    return this.#count
  }

  static async open(rows: Sublevel): Promise<Sums> {
    const sums = new Sums(rows)
    const range = { gte: keyOf(SUMMARY, 0), lt: keyOf(SUMMARY, 0, 1), reverse: true, limit: 1 }
    for await (const key of rows.keys(range)) sums.#count = numberOf(key) + 1
    for (let level = 0; level < LEVELS; level++) {
      const count = Math.floor(sums.#count / GROUP ** level)
      for await (const summary of sums.#stream(level, count - (count % GROUP), count)) sums.#open[level]!.push(summary)
    }
    const isWhole = sums.#open.every((open, level) => open.length === Math.floor(sums.#count / GROUP ** level) % GROUP)
    if (!isWhole) await sums.#makeAnew()
    return sums
  }

  /** @returns undefined where it is missing */
  async at(index: number): Promise<Summary | undefined> {
    const bytes = await this.#rows.get(keyOf(SUMMARY, index))
    return bytes && decodeSummary(bytes)
  }

  /** Adds the summary of the next bundle. @returns the writes that store it */
  add(summary: Summary): Write[] {
    const writes = this.#add(0, this.#count, summary)
    this.#count += 1
    return writes
  }

  /** Covers these bundles with at least `least` summaries, if there are that many bundles. */
  async *between(first: number, end: number, least: number): AsyncGenerator<Summary> {
    const level = Math.max(0, Math.floor(Math.log((end - first) / least) / Math.log(GROUP)))
    const width = GROUP ** level
    const [from, to] = [Math.ceil(first / width), Math.floor(end / width)]
    yield* this.#stream(0, first, from * width)
    yield* this.#stream(level, from, to)
    yield* this.#stream(0, to * width, end)
  }

  #add(level: number, index: number, summary: Summary): Write[] {
    const write: Write = { type: 'put', key: keyOf(SUMMARY, index, level), value: encodeSummary(summary) }
    const open = this.#open[level]!
    open.push(summary)
    if (open.length < GROUP) return [write]
    this.#open[level] = []
    return [write, ...this.#add(level + 1, Math.floor(index / GROUP), joined(open))]
  }

  /** Rebuilds the higher levels for a journal that has only the summaries of its bundles. */
  async #makeAnew(): Promise<void> {
    for (const open of this.#open) open.length = 0
    const writes: Write[] = []
    let index = 0
    for await (const summary of this.#stream(0, 0, this.#count)) writes.push(...this.#add(0, index++, summary))
    await this.#rows.batch(writes)
  }

  async *#stream(level: number, first: number, end: number): AsyncGenerator<Summary> {
    if (end <= first) return
    const range = { gte: keyOf(SUMMARY, first, level), lt: keyOf(SUMMARY, end, level) }
    for await (const [, value] of this.#rows.entries(range)) yield decodeSummary(value)
  }
}
