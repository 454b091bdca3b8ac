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
} from '../../../../../../app/library/coherence.ts'
import type { Phasor } from './in-step.ts'

/** With fewer breaths a coherence could be chance (docs/internals/coherence.md §6). */
export const LEAST_BREATHS = MIN_EFFECTIVE_SAMPLES

/** The number of pulse readings per breath. */
const READINGS_A_BREATH = 32
/** The longest gap between two valid beats that is bridged. One missed beat of a slow pulse makes such a gap. */
const MAX_GAP_S = 4.5
/** The range of plausible intervals between heart beats, in milliseconds. */
const [LEAST_BEAT_MS, MAX_BEAT_MS] = [300, 2000]
/** An interval may always differ by this share from those before it. */
const USUAL_CHANGE = 0.25
/** Deep breathing allows this many typical changes from beat to beat. */
const TYPICAL_CHANGES = 2.5
/** A missed beat doubles an interval and an extra beat halves it, which no breath does. */
const MAX_RATIO = 1.6
const NEIGHBOURS = 5
/** The typical change is the median over this many intervals, so a few artefacts do not raise it. */
const REMEMBERED = 32

/** Fewer breaths agree too easily by chance to be compared with those of others. */
const LEAST_FOR_PHASE = 5
/** After this many breaths without input, a person no longer counts as following. */
const MAX_UNHEARD = 4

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
  /** The swing of each of the last breaths, in ms. */
  #swings: number[] = []
  /** The number of intervals that were dropped since the last valid one. */
  #dropped = 0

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

  /** The amplitude in ms with which the intervals follow the pacer. The coherence ignores it, and is high even for ±2 ms. */
  get swingMs(): number | undefined {
    return median(this.#swings)
  }

  /**
   * The mean phase of the last breaths. Its length is 1 if they all agree, also before the window is full.
   *
   * @param time - seconds since the beginning
   */
  phasorAt(time: number): Phasor | undefined {
    if (this.heard.length < LEAST_FOR_PHASE) return undefined
    const { t: phase, time: last } = this.#transducer
    const filled = Math.max(Math.min(1, this.heard.length / LEAST_BREATHS), Math.abs(phase.re), Math.abs(phase.im))
    const scale = time - last > MAX_UNHEARD * this.#cycle ? 0 : 1 / filled
    const part = (value: number): number => Number((scale * value).toFixed(3))
    return { re: part(phase.re), im: part(phase.im), cycleS: this.#cycle }
  }

  /** The probability that noise alone gives this value. */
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
    this.#dropped = this.#isUsual(interval) ? 0 : this.#dropped + 1
    if (this.#dropped > 0) return
    const before = this.recent.at(-1)
    this.recent = [...this.recent.filter((beat) => beat.time > time - RECENT_S), { time, interval }]
    if (before === undefined || time <= before.time || time - before.time > MAX_GAP_S) return
    const step = this.#cycle / READINGS_A_BREATH
    for (let k = Math.max(this.#reading + 1, Math.ceil(before.time / step)); k * step < time; k++) {
      this.#reading = k
      const part = (k * step - before.time) / (time - before.time)
      const value = before.interval + part * (interval - before.interval)
      for (const sample of blockStep(this.#blocks, { time: k * step, value, valid: true })) {
        this.#take(sample)
        this.#swings = [...this.#swings.slice(1 - LEAST_BREATHS), swingOf(this.recent, this.#cycle)]
      }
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

  /** Records the start of a breath. A second tap in the same half of a breath is ignored as a slip. */
  tap(time: number): void {
    if (time - this.#transducer.time >= this.#cycle / 2) this.#take({ time, re: 1, im: 0, valid: true })
  }

  #isUsual(interval: number): boolean {
    if (!(interval >= LEAST_BEAT_MS && interval <= MAX_BEAT_MS)) return false
    const before = this.#intervals
    this.#intervals = [...before.slice(1 - REMEMBERED), interval]
    const middle = median(before.slice(-NEIGHBOURS)) ?? interval
    const last = this.recent.at(-1)?.interval ?? middle
    const isJump = interval >= MAX_RATIO * last || last >= MAX_RATIO * interval
    const isSecondPart = this.#dropped === 1 && (before.at(-1) ?? last) + interval < (1 + USUAL_CHANGE) * last
    if ((isJump && this.#dropped === 0) || isSecondPart) return false
    if (Math.abs(interval - middle) <= USUAL_CHANGE * middle) return true
    // The median lags behind a pulse that swings widely, so an interval may also continue the last one that counted.
    const typical = median(before.slice(1).map((one, k) => Math.abs(one - before[k]!))) ?? 0
    const allowed = Math.max(USUAL_CHANGE * last, TYPICAL_CHANGES * typical)
    if (Math.abs(interval - last) <= allowed && !isJump) return true
    // The pulse has moved on during an artefact, but it stays within its recent range.
    const range = this.recent.slice(-REMEMBERED).map((beat) => beat.interval)
    return this.#dropped > 0 && interval >= Math.min(...range) && interval <= Math.max(...range)
  }

  #take(sample: Sample): void {
    this.#transducer = step(this.#transducer, sample)
    this.heard.push({ time: sample.time, coherence: this.coherence })
  }
}

/** Fits a wave of this period to the beats of the last two breaths by least squares. @returns its amplitude in ms */
function swingOf(recent: readonly Beat[], cycle: number): number {
  const beats = recent.filter(({ time }) => time > recent.at(-1)!.time - 2 * cycle)
  const centred = (value: (beat: Beat) => number): number[] => {
    const mean = beats.reduce((sum, beat) => sum + value(beat), 0) / beats.length
    return beats.map((beat) => value(beat) - mean)
  }
  const dot = (a: number[], b: number[]): number => a.reduce((sum, value, at) => sum + value * b[at]!, 0)
  const y = centred(({ interval }) => interval)
  const c = centred(({ time }) => Math.cos((2 * Math.PI * time) / cycle))
  const s = centred(({ time }) => Math.sin((2 * Math.PI * time) / cycle))
  const [cc, ss, cs, yc, ys] = [dot(c, c), dot(s, s), dot(c, s), dot(y, c), dot(y, s)]
  const determinant = cc * ss - cs ** 2
  return determinant < 1e-6 ? 0 : Math.hypot(yc * ss - ys * cs, ys * cc - yc * cs) / determinant
}

function median(values: readonly number[]): number | undefined {
  return values.toSorted((a, b) => a - b)[values.length >> 1]
}
