import type { Slice } from '../../../base/host/idle.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'

export const STEP_MS = 300_000
const STEPS_PER_DAY = 288
/** Three weeks, so that the forecast can use the weekly season. */
const KEPT_STEPS = 21 * STEPS_PER_DAY
/** The forecast looks half an hour ahead. */
const HORIZON = 6
/** With less than two hours of history, only the observed peak counts. */
const MIN_STEPS = 4 * HORIZON
const [MIN_REPLICAS, MAX_REPLICAS] = [1, 10]

export function recommendedReplicas(peak: number, perNode: number, extra: number): number {
  return Math.min(MAX_REPLICAS, Math.max(MIN_REPLICAS, Math.ceil(peak / perNode) + extra))
}

/** The peak request rate of each five minutes, and the peak that is to be expected next. */
export class Demand {
  readonly #store: Sublevel
  /** Requests per second, by the number of the step since 1970. */
  readonly #peaks = new Map<number, number>()
  readonly #unsaved = new Set<number>()
  #forecast = 0

  constructor(store: Sublevel) {
    this.#store = store
  }

  async load(): Promise<void> {
    for await (const [key, value] of this.#store.entries())
      this.#peaks.set(Number(Buffer.from(key).toString()), Number(Buffer.from(value).toString()))
  }

  observe(now: number, rate: number): void {
    const step = Math.floor(now / STEP_MS)
    this.#peaks.set(step, Math.max(rate, this.#peaks.get(step) ?? 0))
    this.#unsaved.add(step)
  }

  /** A burst that nobody foresaw counts at once, and for five to ten minutes. */
  peak(now: number): number {
    const step = Math.floor(now / STEP_MS)
    return Math.max(this.#forecast, this.#peaks.get(step) ?? 0, this.#peaks.get(step - 1) ?? 0)
  }

  async save(now: number): Promise<void> {
    const old = [...this.#peaks.keys()].filter((step) => step < now / STEP_MS - KEPT_STEPS)
    const puts = [...this.#unsaved].map((step) => ({
      type: 'put' as const,
      key: String(step),
      value: Buffer.from(String(this.#peaks.get(step))),
    }))
    this.#unsaved.clear()
    for (const step of old) this.#peaks.delete(step)
    await this.#store.batch([...puts, ...old.map((step) => ({ type: 'del' as const, key: String(step) }))], {
      sync: false,
    })
  }

  /** Uses only steps that have ended. A step in which the node did not run is a gap. */
  async forecast(now: number, slice: Slice): Promise<void> {
    const current = Math.floor(now / STEP_MS)
    const known = [...this.#peaks.keys()].filter((step) => step < current && step >= current - KEPT_STEPS)
    this.#forecast = 0
    if (known.length < MIN_STEPS) return
    const first = Math.min(...known)
    const values = Array.from({ length: current - first }, (_, at) => this.#peaks.get(first + at) ?? Number.NaN)
    const { forecastSeries } = await import('../prediction/index.ts')
    await slice()
    const { point } = forecastSeries(values, { horizon: HORIZON, seasons: [STEPS_PER_DAY, 7 * STEPS_PER_DAY] })
    this.#forecast = Math.max(0, ...point.filter(Number.isFinite))
  }
}
