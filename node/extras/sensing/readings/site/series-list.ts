import { isSeriesKey, MAX_SERIES_BYTES } from '../../../../../protocols/readings/series.ts'
import type { Sublevel, Write } from '../../../../base/storage/sublevel.ts'

const DAY_MS = 86_400_000
/** A series that has been silent for this many days gives its place to a new one. */
const SILENT_DAYS = 30
/** A refusal is a finding of `doctor` for this long. */
const REFUSAL_MS = 3_600_000

/** The series that a signal takes, as rows `series/SIGNAL/NAME` with the day of their last reading. */
export class SeriesList {
  readonly #store: Sublevel
  readonly #prefix: string
  readonly #most: number
  readonly #now: () => number
  readonly #days = new Map<string, number>()
  readonly #unsaved = new Set<string>()
  /** The clock is read once for each write, and not for each reading. */
  #today: number | undefined
  #sweptOn = -1
  #refusal = { text: '', at: -Infinity }

  constructor(store: Sublevel, signal: string, most: number, now: () => number) {
    this.#store = store
    this.#prefix = `series/${signal}/`
    this.#most = most
    this.#now = now
  }

  /** Why the limit has recently refused a series. */
  get refusal(): string | undefined {
    return performance.now() - this.#refusal.at < REFUSAL_MS ? this.#refusal.text : undefined
  }

  async open(): Promise<void> {
    for await (const [key, day] of this.#store.entries({ gt: this.#prefix, lt: `${this.#prefix.slice(0, -1)}0` }))
      this.#days.set(Buffer.from(key).toString().slice(this.#prefix.length), Number(Buffer.from(day).toString()))
  }

  /** @returns why the series is refused */
  admit(series: string): string | undefined {
    const day = this.#days.get(series)
    if (day === undefined) this.#today = undefined
    const today = (this.#today ??= Math.floor(this.#now() / DAY_MS))
    if (day === today) return undefined
    if (day === undefined) {
      const shown = `the series ${JSON.stringify(series.slice(0, 100))}`
      if (!isSeriesKey(series)) return `${shown} has a control character, or over ${MAX_SERIES_BYTES} bytes in its name`
      if (this.#sweptOn !== today) this.#forget((_, last) => last < today - SILENT_DAYS)
      this.#sweptOn = today
      if (this.#days.size >= this.#most) {
        const text = `${shown} is refused, because the signal has reached its limit of ${this.#most} series (readings.max_series)`
        this.#refusal = { text, at: performance.now() }
        return text
      }
    }
    this.#days.set(series, today)
    this.#unsaved.add(series)
    return undefined
  }

  /** Admits all of these series or no new one. @returns why they are refused */
  admitAll(names: ReadonlySet<string>): string | undefined {
    const fresh = new Set(names.values().filter((series) => !this.#days.has(series)))
    const refusal = names
      .values()
      .map((series) => this.admit(series))
      .find(Boolean)
    if (refusal !== undefined) this.#forget((series) => fresh.has(series))
    return refusal
  }

  #forget(isOver: (series: string, day: number) => boolean): void {
    for (const [series, day] of this.#days)
      if (isOver(series, day) && this.#days.delete(series)) this.#unsaved.add(series)
  }

  /** A row that is lost is written again with the next day's reading, so this needs no sync. */
  async save(): Promise<void> {
    this.#today = undefined
    if (this.#unsaved.size === 0) return
    const writes = Array.from(this.#unsaved, (series): Write => {
      const [key, day] = [this.#prefix + series, this.#days.get(series)]
      return day === undefined ? { type: 'del', key } : { type: 'put', key, value: Buffer.from(String(day)) }
    })
    this.#unsaved.clear()
    await this.#store.batch(writes, { sync: false })
  }

  names(): string[] {
    return [...this.#days.keys()]
  }

  clear(isGone = (_series: string) => true): Promise<void> {
    this.#forget(isGone)
    if (this.#days.size < this.#most) this.#refusal.at = -Infinity
    return this.save()
  }
}
