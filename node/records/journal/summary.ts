import { falseAlarm, syncFalseAlarm } from '../../sensing/phase/index.ts'
import type { Entry } from './entries.ts'

/**
 * Summarises the entries of one bundle, so that a long range is drawn without reading them. The sums add Q1.30
 * integers.
 */
export interface Summary {
  /** The times of the first and the last entry, in Unix ms. */
  readonly from: number
  readonly to: number
  /** The number of phase entries with a T_sync, and how many of them were phase-locked. */
  readonly count: number
  readonly collapsed: number
  readonly re: number
  readonly im: number
  /** |T|²: least, greatest, and the sum of all */
  readonly min: number
  readonly max: number
  readonly power: number
  /** The sum of the effective samples, in thousandths; negative for a clock, and NaN if an older release made the summary. */
  readonly nEff: number
  /** The sum of the logarithms of the false alarm probabilities; NaN if an older release made the summary. */
  readonly alarm: number
}

const FIELDS = ['from', 'to', 'count', 'collapsed', 're', 'im', 'min', 'max', 'power', 'nEff', 'alarm'] as const

/** A summary is only eleven numbers, because drawing a year reads twelve thousand summaries. */
export function encodeSummary(summary: Summary): Uint8Array {
  const bytes = Buffer.alloc(FIELDS.length * 8)
  for (const [at, field] of FIELDS.entries()) bytes.writeDoubleBE(summary[field], at * 8)
  return bytes
}

/** @throws {RangeError} if the bytes are too short for a summary */
export function decodeSummary(bytes: Uint8Array): Summary {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const [from, to, count, collapsed] = [
    view.getFloat64(0),
    view.getFloat64(8),
    view.getFloat64(16),
    view.getFloat64(24),
  ]
  const [re, im, min, max] = [view.getFloat64(32), view.getFloat64(40), view.getFloat64(48), view.getFloat64(56)]
  // Rows that the earliest journals wrote end here.
  const power = bytes.byteLength > 64 ? view.getFloat64(64) : (count * (min + max)) / 2
  const [nEff, alarm] = bytes.byteLength > 72 ? [view.getFloat64(72), view.getFloat64(80)] : [NaN, NaN]
  return { from, to, count, collapsed, re, im, min, max, power, nEff, alarm }
}

/** Keeps the sum of logarithms finite when a probability is 0, through underflow or in a peer's journal. */
const LEAST_CHANCE = Number.MIN_VALUE
const NO_VALUE = { count: 0, collapsed: 0, re: 0, im: 0, min: 1, max: 0, power: 0, nEff: 0, alarm: 0 }
const Q30_ONE = 2 ** 30

/** @param t - Unix ms */
export function withoutValue(t: number): Summary {
  return { from: t, to: t, ...NO_VALUE }
}

export function summaryOf(entry: Entry): Summary {
  const { t } = entry
  if (entry.kind !== 'phase') return withoutValue(t)
  if (entry.own === null) return entry.clock ? summarizeClock(t, entry.clock) : withoutValue(t)
  const [re, im] = entry.own
  const power = (re / Q30_ONE) ** 2 + (im / Q30_ONE) ** 2
  const { nEff } = entry
  const chance = entry.emissary === null || entry.master === null ? falseAlarm : syncFalseAlarm
  const alarm = Math.log(Math.max(LEAST_CHANCE, chance(nEff / 1000, power)))
  const collapsed = entry.collapsed ? 1 : 0
  return { from: t, to: t, count: 1, collapsed, re, im, min: power, max: power, power, nEff, alarm }
}

function summarizeClock(t: number, [re, isInStep]: readonly [number, boolean]): Summary {
  const power = (re / Q30_ONE) ** 2
  return { ...withoutValue(t), count: 1, collapsed: Number(isInStep), re, min: power, max: power, power, nEff: -1 }
}

export function isOfClock({ nEff }: Summary): boolean {
  return nEff < 0
}

/** Merges one or more summaries, given in any order. Two sources are never mixed: a sensor displaces the clock. */
export function joined(all: readonly Summary[]): Summary {
  const hasSensor = all.some((one) => one.count > 0 && !isOfClock(one))
  // An old summary without values has NaN too, which would make a clock pass for a sensor.
  const kept = all.map((one) => (one.count === 0 || (hasSensor && isOfClock(one)) ? { ...one, ...NO_VALUE } : one))
  return kept.reduce((a, b) => ({
    from: Math.min(a.from, b.from),
    to: Math.max(a.to, b.to),
    count: a.count + b.count,
    collapsed: a.collapsed + b.collapsed,
    re: a.re + b.re,
    im: a.im + b.im,
    min: Math.min(a.min, b.min),
    max: Math.max(a.max, b.max),
    power: a.power + b.power,
    nEff: a.nEff + b.nEff,
    alarm: a.alarm + b.alarm,
  }))
}
