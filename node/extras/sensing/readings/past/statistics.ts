import type { Columns } from '../format/columns.ts'

/** A pause of this many usual steps between two readings is a gap. */
export const GAP_STEPS = 5
const MAX_GAPS = 100
const SAMPLED_STEPS = 101

/** A pause between two readings, whose times are in Unix milliseconds. */
export interface Gap {
  fromMs: number
  toMs: number
}

export interface SiteStatistics {
  readings: number
  /** The times of the first and the last reading, in Unix milliseconds. */
  firstMs: number | null
  lastMs: number | null
  min: number | null
  mean: number | null
  max: number | null
  gapCount: number
  /** The first hundred gaps. */
  gaps: Gap[]
}

/** Sums up the readings of one site, which arrive in the order of their times. */
export class Statistics {
  #count = 0
  #sum = 0
  #min = Infinity
  #max = -Infinity
  #firstUs = NaN
  #lastUs = NaN
  #gapCount = 0
  readonly #gaps: Gap[] = []
  /** The latest steps between readings. Their median is the usual step, which may change over the years. */
  #steps: number[] = []

  add({ timesUs, values }: Columns): void {
    const longest = GAP_STEPS * this.#usualStep(timesUs)
    for (let at = 0; at < timesUs.length; at++) {
      const [timeUs, value] = [timesUs[at]!, values[at]!]
      if (timeUs - this.#lastUs > longest && this.#gapCount++ < MAX_GAPS)
        this.#gaps.push({ fromMs: this.#lastUs / 1000, toMs: timeUs / 1000 })
      if (this.#count++ === 0) this.#firstUs = timeUs
      if (value < this.#min) this.#min = value
      if (value > this.#max) this.#max = value
      this.#lastUs = timeUs
      this.#sum += value
    }
  }

  get result(): SiteStatistics {
    const known = (value: number): number | null => (this.#count === 0 ? null : value)
    return {
      readings: this.#count,
      firstMs: known(this.#firstUs / 1000),
      lastMs: known(this.#lastUs / 1000),
      min: known(this.#min),
      mean: known(this.#sum / this.#count),
      max: known(this.#max),
      gapCount: this.#gapCount,
      gaps: this.#gaps,
    }
  }

  #usualStep(timesUs: Float64Array): number {
    const stride = Math.ceil(timesUs.length / SAMPLED_STEPS)
    for (let at = 0; at < timesUs.length; at += stride) {
      const step = timesUs[at]! - (timesUs[at - 1] ?? this.#lastUs)
      if (step > 0) this.#steps.push(step)
    }
    this.#steps = this.#steps.slice(-SAMPLED_STEPS)
    return this.#steps.toSorted((a, b) => a - b)[(this.#steps.length - 1) >> 1] ?? Infinity
  }
}
