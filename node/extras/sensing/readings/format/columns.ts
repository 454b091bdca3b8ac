import { LAST_US } from '../../../../../protocols/readings/limits.ts'

/** Readings as two columns of the same length. Times are whole Unix microseconds. */
export interface Columns {
  readonly timesUs: Float64Array
  readonly values: Float64Array
  /** The times come from GNSS or PTP, or from an imported file. Only a segment and `merged` say so. */
  readonly hasExactTimes?: true
}

/** From `fromUs` up to, but not including, `toUs`. */
export interface Span {
  readonly fromUs: number
  readonly toUs: number
}

/** What the index says about some readings. */
export interface Summary {
  readonly firstUs: number
  readonly lastUs: number
  readonly count: number
  readonly min: number
  readonly max: number
  readonly sum: number
}

export const HOUR_US = 3_600_000_000
export const DAY_US = 24 * HOUR_US
const MAX_VALUE = 1e100
export const NO_READINGS: Columns = { timesUs: new Float64Array(), values: new Float64Array() }

export function isReading(timeUs: number, value: number): boolean {
  return Number.isInteger(timeUs) && timeUs >= 0 && timeUs <= LAST_US && Math.abs(value) <= MAX_VALUE
}

export function spanOf({ firstUs, lastUs }: Pick<Summary, 'firstUs' | 'lastUs'>): Span {
  return { fromUs: firstUs, toUs: lastUs + 1 }
}

export function liesWithin({ firstUs, lastUs }: Summary, { fromUs, toUs }: Span): boolean {
  return firstUs >= fromUs && lastUs < toUs
}

export function overlaps({ firstUs, lastUs }: Summary, { fromUs, toUs }: Span): boolean {
  return firstUs < toUs && lastUs >= fromUs
}

export function sliced({ timesUs, values }: Columns, from: number, to?: number): Columns {
  return { timesUs: timesUs.subarray(from, to), values: values.subarray(from, to) }
}

export function joined(all: readonly Columns[]): Columns {
  if (all.length === 1) return all[0]!
  const length = all.reduce((sum, { values }) => sum + values.length, 0)
  const whole = { timesUs: new Float64Array(length), values: new Float64Array(length) }
  let at = 0
  for (const { timesUs, values } of all) {
    whole.timesUs.set(timesUs, at)
    whole.values.set(values, at)
    at += values.length
  }
  return whole
}

export function filtered(columns: Columns, isKept: (at: number) => boolean): Columns {
  const kept = { timesUs: new Float64Array(columns.values.length), values: new Float64Array(columns.values.length) }
  let length = 0
  for (let at = 0; at < columns.values.length; at++) {
    if (!isKept(at)) continue
    kept.timesUs[length] = columns.timesUs[at]!
    kept.values[length++] = columns.values[at]!
  }
  return sliced(kept, 0, length)
}

/** Orders readings by time and then by value. -0 comes before 0, so that both survive. */
function compare(a: Columns, i: number, b: Columns, k: number): number {
  const byTime = a.timesUs[i]! - b.timesUs[k]!
  if (byTime !== 0) return byTime
  const [one, other] = [a.values[i]!, b.values[k]!]
  return one - other || Number(Object.is(other, -0)) - Number(Object.is(one, -0))
}

/** Tells whether the readings are in order, and none occurs twice. */
export function isOrdered(columns: Columns): boolean {
  for (let at = 1; at < columns.values.length; at++) if (!(compare(columns, at - 1, columns, at) < 0)) return false
  return true
}

/** Sorts readings, and keeps one of those that have the same time and value. */
export function ordered(columns: Columns): Columns {
  if (isOrdered(columns)) return columns
  // The sort of a plain array is fast on runs that are in order or reversed, which is what batches are.
  const order = Array.from(columns.values, (_, at) => at).sort((i, k) => compare(columns, i, columns, k))
  const pick = (column: Float64Array): Float64Array => new Float64Array(order.map((at) => column[at]!))
  const sorted = { timesUs: pick(columns.timesUs), values: pick(columns.values) }
  return filtered(sorted, (at) => at === 0 || compare(sorted, at - 1, sorted, at) !== 0)
}

/** Returns the readings that `known` lacks. Both must be ordered. */
export function without(columns: Columns, known: Columns): Columns {
  let k = 0
  return filtered(columns, (at) => {
    while (k < known.values.length && compare(known, k, columns, at) < 0) k++
    return k === known.values.length || compare(known, k, columns, at) !== 0
  })
}

/** Returns how many of the ordered readings come before a time. */
export function countBefore({ timesUs }: Columns, timeUs: number): number {
  let [low, high] = [0, timesUs.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (timesUs[middle]! < timeUs) low = middle + 1
    else high = middle
  }
  return low
}

/** The readings must be ordered. */
export function within(columns: Columns, { fromUs, toUs }: Span): Columns {
  return sliced(columns, countBefore(columns, fromUs), countBefore(columns, toUs))
}

/** Cuts ordered readings at each multiple of a step. */
export function* cutEvery(columns: Columns, stepUs: number): Generator<Columns> {
  for (let at = 0; at < columns.values.length;) {
    const timeUs = columns.timesUs[at]!
    const end = countBefore(columns, timeUs - (timeUs % stepUs) + stepUs)
    yield sliced(columns, at, end)
    at = end
  }
}

/** The readings must be ordered, and there must be at least one. */
export function summaryOf({ timesUs, values }: Columns): Summary {
  let [min, max, sum] = [Infinity, -Infinity, 0]
  for (const value of values) {
    if (value < min) min = value
    if (value > max) max = value
    sum += value
  }
  // dag-cbor has no -0, and adding 0 turns it into 0.
  return { firstUs: timesUs[0]!, lastUs: timesUs.at(-1)!, count: values.length, min: min + 0, max: max + 0, sum }
}

/** Returns all times and then all values, as little-endian doubles. */
export function toBytes({ timesUs, values }: Columns): Uint8Array {
  const both = new Float64Array(2 * values.length)
  both.set(timesUs)
  both.set(values, values.length)
  return new Uint8Array(both.buffer)
}

export function fromBytes(bytes: Uint8Array): Columns {
  const length = Math.floor(bytes.length / 16)
  const both = new Float64Array(new Uint8Array(bytes).buffer, 0, 2 * length)
  return { timesUs: both.subarray(0, length), values: both.subarray(length) }
}

export function areReadings({ timesUs, values }: Columns): boolean {
  return timesUs.length === values.length && timesUs.every((timeUs, at) => isReading(timeUs, values[at]!))
}
