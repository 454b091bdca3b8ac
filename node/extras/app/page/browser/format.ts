import { rhythmText } from '../../../../base/cli/rhythm-text.ts'
import { locale, t } from './words.ts'
/** Numbers, times and chances as people read them. */

const whole = new Intl.NumberFormat(locale, { maximumFractionDigits: 0 })
const time = new Intl.DateTimeFormat(locale, { timeStyle: 'medium' })
const day = new Intl.DateTimeFormat(locale, { dateStyle: 'medium', timeStyle: 'short' })
const SUPERSCRIPTS = '⁰¹²³⁴⁵⁶⁷⁸⁹'

/** For an axis, whose marks are `step` seconds from each other. */
export function shortTime(seconds: number, step: number): string {
  const at = new Date(seconds * 1000)
  if (step >= 86_400) return at.toLocaleDateString(locale, { day: 'numeric', month: 'short' })
  return at.toLocaleTimeString(locale, step < 60 ? { timeStyle: 'medium' } : { timeStyle: 'short' })
}

/** @param digits - the number of decimal places */
export function decimal(value: number, digits: number): string {
  return value.toLocaleString(locale, { minimumFractionDigits: digits, maximumFractionDigits: digits })
}

/** A measured value, whose size is not known in advance. */
export const measure = (value: number): string => value.toLocaleString(locale, { maximumSignificantDigits: 6 })

export const count = (value: number): string => whole.format(value)
/** Shortens a CID, but keeps enough to tell it from others at a glance. */
export const shortCid = (cid: string): string => `${cid.slice(0, 8)}…${cid.slice(-6)}`
export const milliseconds = (ms: number): string => t('{0} ms', ms < 1 ? '< 1' : count(Math.round(ms)))
export const clock = (ms: number): string => time.format(ms)
export const date = (when: string | number): string => day.format(new Date(when))
export const plural = (number: number, one: string, many = `${one}s`): string =>
  `${count(number)} ${number === 1 ? one : many}`

export const rhythm = (hertz: number): string => rhythmText(hertz, (phrase, value) => t(phrase, measure(value)))

export function list(parts: readonly string[]): string {
  return parts.length < 2 ? (parts[0] ?? '') : t('{0} and {1}', parts.slice(0, -1).join(', '), parts.at(-1))
}

/** Formats the probability that noise alone gives this value. */
export function chance(probability: number): string {
  if (probability >= 0.01) return `${Math.round(probability * 100)} %`
  const odds = 1 / probability
  if (odds < 1e6) return t('1 in {0}', count(Number(odds.toPrecision(2))))
  const power = Number.isFinite(odds) ? Math.min(99, Math.floor(Math.log10(odds))) : 99
  const digits = [...String(power)].map((digit) => SUPERSCRIPTS[Number(digit)]).join('')
  return t('under 1 in 10{0}', digits)
}
export function bytes(size: number): string {
  const unit = size < 1000 ? 0 : Math.min(4, Math.floor(Math.log10(size) / 3))
  const value = size / 1000 ** unit
  return `${unit === 0 || value >= 100 ? Math.round(value) : decimal(value, 1)} ${['B', 'kB', 'MB', 'GB', 'TB'][unit]}`
}

/** @param seconds - a length of time */
export function duration(seconds: number): string {
  if (seconds < 90) return `${Math.round(seconds)} s`
  if (seconds < 5400) return t('{0} min', Math.round(seconds / 60))
  return seconds < 129_600 ? `${Math.round(seconds / 3600)} h` : t('{0} days', Math.round(seconds / 86_400))
}

const exact = new Intl.DateTimeFormat(locale, { dateStyle: 'medium', timeStyle: 'medium' })
/** With seconds, because several versions may be from one minute. */
export const exactDate = (when: string): string => exact.format(new Date(when))
