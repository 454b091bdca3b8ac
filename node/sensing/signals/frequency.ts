import { isMeasured, type Slot } from '../../../protocols/signals/index.ts'
import {
  countTurns,
  findCommonDoubt,
  inner,
  isDoubtful,
  isSlow,
  type Shape,
  type UnknownReason,
  WINDOW_SLOTS,
  type Series,
} from '../phase/index.ts'
import type { MeasuredFrequency } from '../coherence/index.ts'

const FREQUENCY_SLOTS = 20
const PRESENT_SLOTS = 5
/** A frequency needs this share of the slots that it spans. */
const MIN_MEASURED = 0.6
/** With fewer slots, a fit would follow the noise. */
const MIN_FITTED_SLOTS = 12
/** A signal is a rhythm if its phase has bent by less than this in `SMOOTH_SLOTS` of the last `RHYTHM_SLOTS` slots. */
const MAX_BEND_RAD = Math.PI / 4
const SMOOTH_SLOTS = 20
const RHYTHM_SLOTS = 30
const MAX_DATE_S = 8e12
const TURN = 2 * Math.PI

function hasPhase({ re, im }: Slot): boolean {
  return re !== 0 || im !== 0
}

function hasClockDoubt({ track }: Slot): boolean {
  return track?.hasClockDoubt === true
}

/** Remembers a result until the series gets another slot. A site reads its series again after each message of a peer. */
export function oncePerSlot<Given extends Series, Result>(
  compute: (series: Given) => Result,
): (series: Given) => Result {
  const known = new WeakMap<object, { newest: Slot | undefined; size: number; result: Result }>()
  return (series) => {
    const { slots, newest } = series
    const last = known.get(slots)
    if (last !== undefined && last.newest === newest && last.size === slots.size) return last.result
    const result = compute(series)
    known.set(slots, { newest, size: slots.size, result })
    return result
  }
}

/** Whether a site's own signal is a rhythm. A slow one may show that at its own or at its nominal frequency. */
export const isRhythm = oncePerSlot(
  (series: Series): boolean => isSmooth(series, false) || (isSlow(series.omega) && isSmooth(series, true)),
)

/** The bend is the second difference of the phase. A lost slot is skipped, and a slot without a phase counts as bent. */
function isSmooth({ slots, newest }: Series, isFixed: boolean): boolean {
  let [judged, smooth] = [0, 0]
  for (let back = 0; newest !== undefined && back < WINDOW_SLOTS && judged < RHYTHM_SLOTS; back++) {
    const [u, v, w] = [2, 1, 0].map((more) => slots.get(newest.number - back - more))
    if (u === undefined || v === undefined || w === undefined) continue
    const isTracked = !isFixed && isMeasured(u.track) && isMeasured(v.track) && isMeasured(w.track)
    const [x, y, z] = isTracked ? [u.track!, v.track!, w.track!] : [u, v, w]
    const bend = inner(inner(x, y), inner(y, z))
    judged += 1
    // Noise that bends its phase also changes its amplitude, whereas a falling grid does not.
    if (w.track?.isLevel || (bend.re > 0 && Math.abs(Math.atan2(bend.im, bend.re)) < MAX_BEND_RAD)) smooth += 1
  }
  return smooth >= SMOOTH_SLOTS
}

/**
 * Measures the mean frequency over the last 20 slots, from the phases at both ends. The slope of a fitted line would give
 * the middle of the span too much weight, and miss the mean of real mains by more than 1 mHz.
 *
 * @param nearHz - slots without a track tell a frequency only up to one cycle a slot, so the result is the one that is nearest to this
 * @returns null unless the signal is a rhythm
 */
export function meanFrequency(series: Series & Shape, nearHz?: number | null): MeasuredFrequency | null {
  return isRhythm(series) ? measureFrequency(series, FREQUENCY_SLOTS, nearHz) : null
}

/** Measures the mean frequency over the last five slots, or over all of a signal that has just begun. */
export function presentFrequency(series: Series & Shape, nearHz?: number | null): MeasuredFrequency | null {
  const isYoung = series.slots.size < RHYTHM_SLOTS
  if (!isYoung && series.newest?.track?.isLevel !== true && !isRhythm(series)) return null
  return measureFrequency(series, Math.min(PRESENT_SLOTS, series.slots.size), nearHz)
}

/** Says why a site has no frequency. */
export function findUnknownReason(series: Series): UnknownReason {
  const recent = listRecent(series, PRESENT_SLOTS)
  const doubt = findCommonDoubt((state) => recent.filter(({ track }) => track?.state === state).length)
  const isYoung = series.slots.size < SMOOTH_SLOTS + 2
  const otherwise = isYoung ? 'warming' : listRecent(series, FREQUENCY_SLOTS).some(hasClockDoubt) ? 'clock' : 'unsteady'
  return (isYoung && isMeasured(series.newest?.track) ? undefined : doubt) ?? otherwise
}

/** Returns the time and the frequency of each recent slot, oldest first. */
export function traceFrequency(series: Series & Shape): [timeMs: number, hz: number | null][] {
  const [nominalHz, slotS, hasRhythm] = [(series.omega ?? 0) / TURN, series.slotUs / 1e6, isRhythm(series)]
  return listRecent(series, WINDOW_SLOTS)
    .toReversed()
    .map((slot) => {
      const [{ number, track }, before] = [slot, series.slots.get(slot.number - 1)]
      let hz = NaN
      if (track?.state === 'exact' && (hasRhythm || track.isLevel)) hz = nominalHz + track.offset / slotS
      else if (track?.state === 'rough' && hasRhythm && isMeasured(before?.track))
        hz = countTurns(before!, slot, nominalHz * slotS) / slotS
      return [1000 * number * slotS, hz > 0 && !hasClockDoubt(slot) ? hz : null]
    })
}

/** @returns the newest first */
function listRecent({ slots, newest }: Series, length: number): Slot[] {
  return Array.from({ length }, (_, back) => newest && slots.get(newest.number - back)).filter(
    (slot) => slot !== undefined,
  )
}

function measureFrequency(series: Series & Shape, span: number, nearHz?: number | null): MeasuredFrequency | null {
  const { newest, omega, slotUs } = series
  if (omega === null || newest === undefined) return null
  const [slotS, isTracked] = [slotUs / 1e6, newest.track !== undefined]
  const all = listRecent(series, span)
  if (all.some(hasClockDoubt)) return null
  const recent = all.filter((slot) => !isTracked || (isMeasured(slot.track) && !isDoubtful(slot)))
  const found = recent.filter(({ track }) => track?.state !== 'held')
  if (found.length < Math.max(2, MIN_MEASURED * span) || newest.number - recent[0]!.number > 1) return null
  if (!isTracked && !recent.every((slot) => hasPhase(slot) && slot.track === undefined)) return null
  const phases = isTracked ? followTracks(recent, series) : unwrapped(recent, (nearHz ?? omega / TURN) * slotS)
  if (phases === undefined) return null
  const places = recent.map(({ number }) => number - recent[0]!.number)
  const clean = recent.length < MIN_FITTED_SLOTS ? phases : withoutNoise(places, phases)
  const hz = (clean.at(-1)! - clean[0]!) / (places.at(-1)! * slotS)
  // A peer may send any slot numbers, and a date cannot show all of them.
  if (!Number.isFinite(hz) || Math.abs(newest.number * slotS) + FREQUENCY_SLOTS * slotS > MAX_DATE_S) return null
  return { hz, fromMs: (recent.at(-1)!.number * slotUs) / 1000, toMs: (recent[0]!.number * slotUs) / 1000 }
}

/** As `unwrapped`, for tracked slots. Under much noise, a jump of a fast rhythm shows only as a bend. */
function followTracks(newestFirst: readonly Slot[], { omega, slotUs }: Shape): number[] | undefined {
  const phases = [0]
  let lastPace = NaN
  for (const [at, earlier] of newestFirst.slice(1).entries()) {
    const later = newestFirst[at]!
    const turns = countTurns(earlier, later, (omega! * slotUs) / 1e6 / TURN)
    const pace = turns / (later.number - earlier.number)
    const mayHideJump = !isSlow(omega) && later.track!.state !== 'exact' && !later.track!.isLevel
    if (Number.isNaN(turns) || (mayHideJump && Math.abs(pace - lastPace) * TURN >= MAX_BEND_RAD)) return undefined
    lastPace = pace
    phases.push(phases.at(-1)! - turns)
  }
  return phases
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
  // Across a gap the pace would be ambiguous.
  let pace = nearest(steps.find(({ slots }) => slots === 1)?.turn ?? NaN, roughPace)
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
