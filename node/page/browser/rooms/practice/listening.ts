import {
  blockStep,
  createBlocks,
  createTransducer,
  falseAlarm,
  magnitudeSquared,
  MIN_EFFECTIVE_SAMPLES,
  step,
  type BlockState,
  type Sample,
  type TransducerState,
} from '../../../../library/coherence.ts'

/** With fewer breaths a coherence could be chance (docs/coherence.md §6). */
export const LEAST_BREATHS = MIN_EFFECTIVE_SAMPLES

/** Of the pulse, as one reading each. */
const READINGS_A_BREATH = 32
/** Between two beats that count; a longer gap is left open. */
const MAX_GAP_S = 3
/** Ends of what hearts do, in milliseconds. */
const [LEAST_BEAT_MS, MAX_BEAT_MS] = [300, 2000]
/** A beat that differs more from those before it came early, or was not heard. */
const MAX_CHANGE = 0.25
const NEIGHBOURS = 5

/** What one breath has added. */
export interface Heard {
  /** Seconds since the beginning. */
  time: number
  /** |T|² */
  coherence: number
}

/** Seconds of heart beats that can be looked at. */
export const RECENT_S = 60

export interface Beat {
  /** Seconds since the beginning. */
  time: number
  /** Since the beat before, ms. */
  interval: number
}

/**
 * A person's coherence with a pacer: whether the pulse rises and falls with it, or breaths begin with it. One sample a
 * breath goes into a window of {@link LEAST_BREATHS}, so the value grows until the window is full.
 */
export class Listening {
  readonly heard: Heard[] = []
  /** Beats that count, of the last {@link RECENT_S}. */
  recent: Beat[] = []
  readonly #cycle: number
  readonly #blocks: BlockState
  #transducer: TransducerState
  #intervals: number[] = []
  #reading = -1

  /** @param cycle - seconds of one breath of the pacer */
  constructor(cycle: number) {
    const omega = (2 * Math.PI) / cycle
    this.#cycle = cycle
    this.#blocks = createBlocks({ omega, block: READINGS_A_BREATH, step: cycle / READINGS_A_BREATH })
    this.#transducer = createTransducer({ omega, window: { samples: LEAST_BREATHS }, step: cycle })
  }

  /** Breaths that are still to be heard before the value means something. */
  get missing(): number {
    return Math.max(0, LEAST_BREATHS - this.heard.length)
  }

  get coherence(): number {
    return magnitudeSquared(this.#transducer.t)
  }

  /** How likely noise alone looks so. */
  get falseAlarm(): number {
    return falseAlarm(this.#transducer.nEff, this.coherence)
  }

  /**
   * A heart beat.
   *
   * @param time - seconds since the beginning
   * @param interval - milliseconds since the beat before
   */
  beat(time: number, interval: number): void {
    if (!this.#isUsual(interval)) return
    const before = this.recent.at(-1)
    this.recent = [...this.recent.filter((beat) => beat.time > time - RECENT_S), { time, interval }]
    if (before === undefined || time <= before.time || time - before.time > MAX_GAP_S) return
    const step = this.#cycle / READINGS_A_BREATH
    for (let k = Math.max(this.#reading + 1, Math.ceil(before.time / step)); k * step < time; k++) {
      this.#reading = k
      const part = (k * step - before.time) / (time - before.time)
      const value = before.interval + part * (interval - before.interval)
      for (const sample of blockStep(this.#blocks, { time: k * step, value, valid: true })) this.#take(sample)
    }
  }

  /**
   * A whole recording.
   *
   * @param intervals - ms; NaN for one that is not known, which is taken to be as long as the one before
   * @returns its length in seconds
   */
  beats(intervals: readonly number[]): number {
    let [time, usual] = [0, 0]
    for (const interval of intervals) {
      usual = Number.isNaN(interval) ? usual : interval
      this.beat((time += usual / 1000), interval)
    }
    return time
  }

  /** A breath that begins. A second one in the same half of a breath is a slip of the finger. */
  tap(time: number): void {
    if (time - this.#transducer.time >= this.#cycle / 2) this.#take({ time, re: 1, im: 0, valid: true })
  }

  #isUsual(interval: number): boolean {
    if (!(interval >= LEAST_BEAT_MS && interval <= MAX_BEAT_MS)) return false
    const middle = this.#intervals.toSorted((a, b) => a - b)[this.#intervals.length >> 1] ?? interval
    this.#intervals = [...this.#intervals.slice(1 - NEIGHBOURS), interval]
    return Math.abs(interval - middle) <= MAX_CHANGE * middle
  }

  #take(sample: Sample): void {
    this.#transducer = step(this.#transducer, sample)
    this.heard.push({ time: sample.time, coherence: this.coherence })
  }
}
