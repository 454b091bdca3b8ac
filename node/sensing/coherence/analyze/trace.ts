import { type TransducerState, magnitudeSquared, MIN_EFFECTIVE_SAMPLES } from '../../phase/index.ts'

/** T after one sample. */
export interface SeriesPoint {
  /** samples of T so far, from 1 */
  readonly n: number
  /** seconds, of the sample (of a block: its first reading) */
  readonly time: number
  readonly t: readonly [number, number]
  readonly magnitudeSquared: number
  readonly collapsed: boolean
}

// Without a given stride, the series keeps at most this many points and thins to half, however long the input is.
const AUTO_POINTS = 400
// These limits bound the memory that an input of any length can use.
export const MAX_POINTS = 1_000_000
export const MAX_INTERVALS = 100_000

/** What an analysis keeps of a run: a thinned series and the intervals of phase lock. */
export interface Trace {
  readonly every: number | undefined
  stride: number
  series: SeriesPoint[]
  /** [from, to], seconds: the sample that closed the latch and the one that opened it, or the last */
  readonly intervals: [number, number][]
  open: number | undefined
  /** The time of the first phase-locked sample, in seconds. */
  firstCollapse: number | undefined
  truncated: boolean
  /** The time of the first sample, in seconds. */
  start: number | undefined
}

export function createTrace(every: number | undefined): Trace {
  return {
    every,
    stride: every ?? 1,
    series: [],
    intervals: [],
    open: undefined,
    firstCollapse: undefined,
    truncated: false,
    start: undefined,
  }
}

/** Notes the state after a sample. */
export function note(trace: Trace, state: TransducerState): void {
  const { time, count, collapsed } = state
  if (count === 1) trace.start = time
  if (collapsed && trace.open === undefined) {
    trace.open = time
    trace.firstCollapse ??= time
  }
  if (!collapsed && trace.open !== undefined) closeInterval(trace, trace.open, time)
  if (count % trace.stride === 0) keep(trace, pointOf(state))
}

/** Closes an open interval at the end of the input. Without a stride, the series always ends with the last point. */
export function finish(trace: Trace, state: TransducerState): void {
  if (trace.open !== undefined) closeInterval(trace, trace.open, state.time)
  const isLast = trace.series.at(-1)?.n === state.count
  if (trace.every === undefined && !isLast && state.count > 0) trace.series.push(pointOf(state))
}

/**
 * T rises from zero while the window fills, so even a perfect rhythm cannot lock in a short recording.
 *
 * @returns how many samples of T a lock would need; undefined if the recording is long enough to tell
 */
export function countNeededBlocks({ start = 0, firstCollapse }: Trace, state: TransducerState): number | undefined {
  const { time, count, params } = state
  const { tau, samples = 1, step = (time - start) / (count - 1) } = params
  if (firstCollapse !== undefined) return undefined
  if (!(step > 0)) return Math.max(samples, MIN_EFFECTIVE_SAMPLES)
  // The first of uneven samples only starts the clock.
  const idle = tau !== undefined && params.step === undefined ? 1 : 0
  const held = Math.round((time - start) / step) + 1 - idle
  const filled = tau === undefined ? Math.min(1, held / samples) : 1 - Math.exp((-held * step) / tau)
  const [least, level] = [Math.sqrt(params.latch.threshold), Math.sqrt(magnitudeSquared(state.t)) / filled]
  // A rhythm that is on its way to a lock needs longer than a perfect one.
  const share = least / (level > least ? level : 1)
  const needed = Math.ceil(tau === undefined ? share * samples : (-tau / step) * Math.log(1 - share))
  return needed > held ? needed + idle : undefined
}

function pointOf({ count, time, t, collapsed }: TransducerState): SeriesPoint {
  return { n: count, time, t: [t.re, t.im], magnitudeSquared: magnitudeSquared(t), collapsed }
}

function closeInterval(trace: Trace, from: number, to: number): void {
  if (trace.intervals.length < MAX_INTERVALS) trace.intervals.push([from, to])
  else trace.truncated = true
  trace.open = undefined
}

function keep(trace: Trace, point: SeriesPoint): void {
  if (trace.series.length < MAX_POINTS) trace.series.push(point)
  else trace.truncated = true
  if (trace.every !== undefined || trace.series.length <= AUTO_POINTS) return
  trace.stride *= 2
  trace.series = trace.series.filter(({ n }) => n % trace.stride === 0)
}
