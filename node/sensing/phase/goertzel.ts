import { CodedError } from '../../../protocols/shared/errors.ts'
import { ZERO, type Complex } from './complex.ts'
import { MAX_BLOCK } from './constants.ts'
import { BATCH_LEAST, type UnitPhasors } from './kernels.ts'
import { phasorFromComplex } from './phasor.ts'
import type { Sample } from './oscillator/transducer.ts'

/** One raw reading: a real sample (the signal's own unit), or a phase (rad). */
export interface Reading {
  /** seconds */
  readonly time: number
  readonly value: number
  readonly valid: boolean
}

/** How raw readings become samples: block by block, by their amplitude and phase at ω. */
export interface BlockParams {
  /** rad/s, > 0 */
  readonly omega: number
  /** M, readings per block */
  readonly block: number
  /** h, seconds between readings; without it blocks are counted and take the readings' own times */
  readonly step?: number | undefined
  /** amplitude at or under which a block is noise, default 0 */
  readonly noiseGate?: number
  /** A counted block that does not span a cycle yet takes more readings, and is not refused. */
  readonly stretches?: boolean | undefined
}

/** A block being filled. Owns its buffers, so it is advanced in place. */
export interface BlockState {
  readonly params: BlockParams
  values: Float64Array
  /** seconds since the block's first slot */
  offsets: Float64Array
  used: number
  slot: number
  start: number
}

// A block with a smaller share of its readings is invalid, because the gaps would dominate the result.
const LEAST_FILLED = 0.75
// A rate is often written with a few digits: 0.0002777778 for one reading an hour.
const CYCLE_TOLERANCE = 1e-3
// Rounding of one reading of size 1, with room for the few sums that it passes.
const ROUNDING = 16 * Number.EPSILON
const LEAST_FITTED = 4
const LEAST_FREE = 1e-3

/**
 * Refuses a raw-sample front end that cannot work (docs/internals/coherence.md §8): a block, or the window that integrates the
 * blocks, shorter than one cycle of ω.
 *
 * @param tauMax - the window that will integrate the blocks, seconds
 * @throws CodedError E_WINDOW_UNDER_CYCLE saying which value to change
 * @throws CodedError E_SIGNAL_CONFIG when ω is not positive or the block not a whole number of readings
 */
export function checkBlocks(params: BlockParams, tauMax?: number): void {
  const { omega, block, step } = params
  if (!(omega > 0))
    refuse('E_SIGNAL_CONFIG', 'raw samples need omega or period_s above 0', 'give the period of the rhythm to look for')
  if (!Number.isInteger(block) || block < 2 || block > MAX_BLOCK) {
    refuse('E_SIGNAL_CONFIG', `block ${block} is out of range`, `block must be a whole number from 2 to ${MAX_BLOCK}`)
  }
  const cycle = (2 * Math.PI) / omega
  if (step !== undefined) checkSpan(block * step, cycle)
  if (tauMax !== undefined && tauMax < cycle * (1 - CYCLE_TOLERANCE)) {
    refuse(
      'E_WINDOW_UNDER_CYCLE',
      `a window of ${show(tauMax)} s is shorter than one cycle of omega, ${show(cycle)} s, so raw samples cannot fill it`,
      `feed phases, raise tau_max, or use omega of at least ${show((2 * Math.PI) / tauMax)} rad/s`,
    )
  }
}

function checkSpan(span: number, cycle: number): void {
  if (span >= cycle * (1 - CYCLE_TOLERANCE)) return
  refuse(
    'E_WINDOW_UNDER_CYCLE',
    `a block of ${show(span)} s is shorter than one cycle of omega, ${show(cycle)} s`,
    `raise block so that it spans ${show(cycle)} s or more, or raise omega`,
  )
}

function refuse(code: string, message: string, hint: string): never {
  throw new CodedError(code, message, { hint })
}

function show(value: number): number {
  return Number(value.toPrecision(4))
}

/**
 * The rhythm at ω in a block of readings: X = A·e^{iφ} of x = A·cos(ωt + φ) + b·t + c, by least squares, so that neither
 * the mean nor a steady trend counts as rhythm (docs/internals/coherence.md §8).
 *
 * @param values - M real samples
 * @param offsets - their times, seconds
 * @param units - works out the turns of 256 samples and more
 * @returns 0 when nothing is left beyond the rounding of the numbers
 */
export function goertzel(values: Float64Array, offsets: Float64Array, omega: number, units?: UnitPhasors): Complex {
  return rhythm(values, offsets, { omega, start: 0 }, units)
}

interface Clock {
  readonly omega: number
  /** The origin of the offsets, in seconds. A larger origin makes them less precise. */
  readonly start: number
}

function rhythm(values: Float64Array, offsets: Float64Array, clock: Clock, units: UnitPhasors | undefined): Complex {
  const { length } = values
  if (length === 0) return ZERO
  const { omega, start } = clock
  const turns = length < BATCH_LEAST ? undefined : units?.of(length, (j) => omega * offsets[j]!)
  const first = values[0]!
  const middle = (offsets[0]! + offsets[length - 1]!) / 2
  const sums = new Sums()
  for (let j = 0; j < length; j++) {
    const angle = omega * offsets[j]!
    // The first reading is subtracted, so that equal readings give exactly 0 however large they are.
    sums.add(values[j]! - first, offsets[j]! - middle, turns?.re[j] ?? Math.cos(angle), turns?.im[j] ?? Math.sin(angle))
  }
  const { re, im, slope } = sums.fit()
  const coarseness = Math.abs(first) + length * sums.range + Math.abs(slope * start)
  return Math.hypot(re, im) > ROUNDING * coarseness ? { re, im } : ZERO
}

/** Sums over x, t, cos ωt and sin ωt, from which their least squares follow. */
class Sums {
  /** greatest |x| */
  range = 0
  #n = 0
  #x = 0
  #t = 0
  #c = 0
  #s = 0
  #xt = 0
  #xc = 0
  #xs = 0
  #tt = 0
  #tc = 0
  #ts = 0
  #cc = 0
  #cs = 0
  #ss = 0

  add(x: number, t: number, c: number, s: number): void {
    this.range = Math.max(this.range, Math.abs(x))
    this.#n += 1
    this.#x += x
    this.#t += t
    this.#c += c
    this.#s += s
    this.#xt += x * t
    this.#xc += x * c
    this.#xs += x * s
    this.#tt += t * t
    this.#tc += t * c
    this.#ts += t * s
    this.#cc += c * c
    this.#cs += c * s
    this.#ss += s * s
  }

  /** The rhythm, and the slope of x over t where it can be told from the rhythm. */
  fit(): Complex & { slope: number } {
    const n = this.#n
    const [x, t, c, s] = [this.#x / n, this.#t / n, this.#c / n, this.#s / n]
    const [xt, xc, xs] = [this.#xt - n * x * t, this.#xc - n * x * c, this.#xs - n * x * s]
    const [tt, tc, ts] = [this.#tt - n * t * t, this.#tc - n * t * c, this.#ts - n * t * s]
    const [cc, cs, ss] = [this.#cc - n * c * c, this.#cs - n * c * s, this.#ss - n * s * s]
    // The part of each sum that the trend does not explain.
    const [freeCc, freeCs, freeSs] = [cc - (tc * tc) / tt, cs - (tc * ts) / tt, ss - (ts * ts) / tt]
    const [freeXc, freeXs] = [xc - (xt * tc) / tt, xs - (xt * ts) / tt]
    const free = freeCc * freeSs - freeCs * freeCs
    // A trend cannot be separated from a rhythm with two readings per cycle, or with three in all.
    if (n < LEAST_FITTED || !(free > LEAST_FREE * cc * ss)) return { re: (2 * xc) / n, im: (-2 * xs) / n, slope: 0 }
    const re = (freeXc * freeSs - freeXs * freeCs) / free
    const sine = (freeXs * freeCc - freeXc * freeCs) / free
    return { re, im: -sine, slope: (xt - re * tc - sine * ts) / tt }
  }
}

/** The first, empty block. @throws CodedError as {@link checkBlocks} */
export function createBlocks(params: BlockParams): BlockState {
  checkBlocks(params)
  const { block } = params
  return { params, values: new Float64Array(block), offsets: new Float64Array(block), used: 0, slot: -1, start: NaN }
}

/**
 * Takes one reading; blocks do not overlap. A reading later than the block's end closes it short; whole blocks without
 * a reading yield nothing, the regular transducer sees the gap in the times.
 *
 * @returns the blocks closed by this reading, at most two, each at the time of its first slot; invalid when under three
 *   quarters filled or under the noise gate
 * @throws CodedError E_WINDOW_UNDER_CYCLE when counted readings turn out to span less than one cycle
 */
export function blockStep(state: BlockState, reading: Reading, units?: UnitPhasors): Sample[] {
  const { block, step } = state.params
  const closed: Sample[] = []
  if (state.slot < 0) state.start = reading.time - lateBy(state, reading.time)
  let slot = step === undefined ? state.slot + 1 : Math.round((reading.time - state.start) / step)
  if (slot >= block && step !== undefined) {
    closed.push(close(state, units))
    state.start += Math.floor(slot / block) * block * step
    slot %= block
  }
  state.slot = Math.max(slot, 0)
  if (state.used === state.values.length && step === undefined)
    [state.values, state.offsets] = [doubled(state.values), doubled(state.offsets)]
  if (reading.valid && state.used < state.values.length) {
    state.values[state.used] = reading.value
    state.offsets[state.used++] = reading.time - state.start
  }
  if (slot < block - 1) return closed
  if (step === undefined) {
    const [pace, cycle] = [(reading.time - state.start) / slot, (2 * Math.PI) / state.params.omega]
    if (!state.params.stretches) checkSpan(pace * block, cycle)
    // Half a step may be lacking, so that twelve months always make a year.
    else if (pace * (slot + 1.5) < cycle && slot < MAX_BLOCK - 1) return closed
  }
  closed.push(close(state, units))
  state.slot = -1
  return closed
}

function doubled(numbers: Float64Array): Float64Array {
  const longer = new Float64Array(2 * numbers.length)
  longer.set(numbers)
  return longer
}

/** Returns the offset in seconds of a block's first reading. It is not 0 if earlier readings were lost. */
function lateBy({ start, params: { block, step } }: BlockState, time: number): number {
  if (step === undefined || Number.isNaN(start)) return 0
  return (Math.round((time - start) / step) % block) * step
}

function close(state: BlockState, units: UnitPhasors | undefined): Sample {
  const { omega, block, noiseGate } = state.params
  const filled = state.used >= LEAST_FILLED * block
  const used = [state.values.subarray(0, state.used), state.offsets.subarray(0, state.used)] as const
  const x = filled ? rhythm(...used, { omega, start: state.start }, units) : ZERO
  const u = phasorFromComplex(x, noiseGate)
  state.used = 0
  return { time: state.start, ...u, valid: u !== ZERO }
}
