import type { Slot } from '../../../protocols/signals/index.ts'
import { inner, type MeasuredFrequency, type Sample, type Shape } from '../coherence/index.ts'
import { WINDOW_SLOTS, type Series } from './pairs.ts'

const FREQUENCY_SLOTS = 20
/** With fewer of them, the fit would follow the noise. */
const MIN_FREQUENCY_SLOTS = 12
/** A signal is a rhythm if its phase has bent by less than this in `SMOOTH_SLOTS` of the last `RHYTHM_SLOTS` slots. */
const MAX_BEND_RAD = Math.PI / 4
const SMOOTH_SLOTS = 20
const RHYTHM_SLOTS = 30
/** The time constant of the rough measure. */
const ROUGH_SLOTS = 2
const MAX_DATE_S = 8e12
const TURN = 2 * Math.PI

function hasPhase({ re, im }: Slot): boolean {
  return re !== 0 || im !== 0
}

/** The bend is the second difference of the phase. A lost slot is skipped, and a slot without a phase counts as bent. */
export function isRhythm({ slots, newest }: Series): boolean {
  let [judged, smooth] = [0, 0]
  for (let back = 0; newest !== undefined && back < WINDOW_SLOTS && judged < RHYTHM_SLOTS; back++) {
    const [u, v, w] = [2, 1, 0].map((more) => slots.get(newest.number - back - more))
    if (u === undefined || v === undefined || w === undefined) continue
    const bend = inner(inner(u, v), inner(v, w))
    judged += 1
    if (bend.re > 0 && Math.abs(Math.atan2(bend.im, bend.re)) < MAX_BEND_RAD) smooth += 1
  }
  return smooth >= SMOOTH_SLOTS
}

/**
 * Measures the mean frequency over the last 20 slots, from the phases at both ends. The slope of a fitted line would give
 * the middle of the span too much weight, and miss the mean of real mains by more than 1 mHz.
 *
 * @param nearHz - slots tell a frequency only up to one cycle a slot, so the result is the one that is nearest to this
 * @returns null unless the signal is a rhythm
 */
export function meanFrequency(series: Series & Shape, nearHz?: number | null): MeasuredFrequency | null {
  const { slots, newest, omega, slotUs } = series
  if (omega === null || newest === undefined || !isRhythm(series)) return null
  const numbers = Array.from({ length: FREQUENCY_SLOTS }, (_, back) => newest.number - back)
  const recent = numbers.flatMap((number) => slots.get(number) ?? [])
  if (recent.length < MIN_FREQUENCY_SLOTS || !recent.every(hasPhase)) return null
  const slotS = slotUs / 1e6
  const phases = unwrapped(recent, (nearHz ?? omega / TURN) * slotS)
  if (phases === undefined) return null
  const places = recent.map(({ number }) => number - newest.number)
  const clean = withoutNoise(places, phases)
  const hz = (clean.at(-1)! - clean[0]!) / (places.at(-1)! * slotS)
  // A peer may send any slot numbers, and a date cannot show all of them.
  if (!Number.isFinite(hz) || Math.abs(newest.number * slotS) + FREQUENCY_SLOTS * slotS > MAX_DATE_S) return null
  return { hz, fromMs: (recent.at(-1)!.number * slotUs) / 1000, toMs: (newest.number * slotUs) / 1000 }
}

/** Measures a frequency from the blocks of the transducers. That is rough, but blocks are shorter than slots, so it reaches further. */
export class RoughFrequency {
  readonly #omega: number
  readonly #stepS: number
  readonly #decay: number
  #turn = { re: 0, im: 0 }
  #last: Sample | undefined

  constructor({ omega, slotUs }: Shape, stepS: number) {
    this.#omega = omega ?? 0
    this.#stepS = stepS
    this.#decay = Math.exp((-1e6 * stepS) / (ROUGH_SLOTS * slotUs))
  }

  get hz(): number {
    const angle = this.#omega * this.#stepS
    const { re, im } = inner({ re: Math.cos(angle), im: Math.sin(angle) }, this.#turn)
    return (this.#omega + (re === 0 && im === 0 ? 0 : Math.atan2(im, re)) / this.#stepS) / TURN
  }

  add(block: Sample): void {
    const last = this.#last
    this.#last = block
    if (last === undefined || Math.round((block.time - last.time) / this.#stepS) !== 1) return
    const { re, im } = inner(last, block)
    this.#turn = { re: this.#decay * this.#turn.re + re, im: this.#decay * this.#turn.im + im }
  }
}

/**
 * Follows the phase back from the newest slot, in cycles.
 *
 * @param roughPace - about how many cycles a slot has
 * @returns undefined if the phase jumps, because no frequency describes that
 */
function unwrapped(newestFirst: readonly Slot[], roughPace: number): number[] | undefined {
  const steps = newestFirst.slice(1).map((earlier, at) => {
    const later = newestFirst[at]!
    const { re, im } = inner(earlier, later)
    return { slots: later.number - earlier.number, turn: Math.atan2(im, re) / TURN }
  })
  const nearest = (turn: number, expected: number): number => turn + Math.round(expected - turn)
  // Across a gap the pace would be ambiguous. Most slots are there, so two of them are neighbours.
  let pace = nearest(steps.find(({ slots }) => slots === 1)!.turn, roughPace)
  const phases = [0]
  for (const { slots, turn } of steps) {
    const cycles = nearest(turn, pace * slots)
    if (Math.abs(cycles / slots - pace) * TURN >= MAX_BEND_RAD) return undefined
    pace = cycles / slots
    phases.push(phases.at(-1)! - cycles)
  }
  return phases
}

/** Moves each phase towards a fitted cubic, but by no more than noise explains, because a cubic cannot follow an event. */
function withoutNoise(places: readonly number[], phases: readonly number[]): number[] {
  const misses = fitCubic(places, phases).map((fitted, at) => fitted - phases[at]!)
  const jerks = misses
    .slice(3)
    .map((miss, at) => Math.abs(miss - 3 * misses[at + 2]! + 3 * misses[at + 1]! - misses[at]!))
  // The median third difference of noise is three of its standard deviations.
  const most = jerks.toSorted((a, b) => a - b)[jerks.length >> 1]!
  return phases.map((phase, at) => phase + Math.max(-most, Math.min(most, misses[at]!)))
}

/** @returns the values of the cubic with the least squares, which is built from orthogonal powers */
function fitCubic(places: readonly number[], values: readonly number[]): number[] {
  const dot = (a: readonly number[], b: readonly number[]): number => a.reduce((sum, one, at) => sum + one * b[at]!, 0)
  const basis: number[][] = []
  const project = (vector: readonly number[]): number[] => {
    const shares = basis.map((axis) => dot(vector, axis) / dot(axis, axis))
    return vector.map((_, at) => basis.reduce((sum, axis, k) => sum + shares[k]! * axis[at]!, 0))
  }
  for (let degree = 0; degree <= 3; degree++) {
    const power = places.map((place) => place ** degree)
    basis.push(project(power).map((known, at) => power[at]! - known))
  }
  return project(values)
}
