import { quoted } from './line-protocol.ts'
import type { Batch } from './own-signal.ts'
import { MAX_READING, type SignalSettings } from './routes.ts'

type Selection = Pick<SignalSettings, 'field' | 'timeField' | 'rateHz' | 'level'>

const DECIMAL = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?$/

export interface ParsedPayload extends Batch {
  problems: string[]
}

/** Reads an MQTT message: a number, a JSON object with a number or an array of samples, or an array of either. */
export function parsePayload(payload: string, selection: Selection): ParsedPayload {
  const parsed: ParsedPayload = { values: [], times: [], problems: [] }
  const text = payload.trim()
  const document = jsonOf(text)
  if (!Array.isArray(document)) readItem(document, selection, parsed)
  else for (const item of document) readItem(item, selection, parsed)
  const isUntimed = parsed.values.length > 1 && selection.rateHz === undefined && parsed.times.every(Number.isNaN)
  if (isUntimed && selection.level !== true)
    return { values: [], times: [], problems: ['an array of samples needs a rate; add the signal with --rate'] }
  return parsed
}

/** What is not JSON stays text, which may still be a number such as `+21.5`. */
function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return text
  }
}

function readItem(item: unknown, { field = 'value', timeField, rateHz }: Selection, parsed: ParsedPayload): void {
  const isObject = typeof item === 'object' && item !== null
  const found = isObject ? valueAt(item, field) : item
  const time = timeField === undefined ? NaN : timeOf(valueAt(item, timeField))
  const samples: unknown[] = Array.isArray(found) ? found : [found]
  if (found === undefined) return void parsed.problems.push(`the message has no field ${quoted(field)}; see --field`)
  if (timeField !== undefined && Number.isNaN(time))
    return void parsed.problems.push(
      `the field ${quoted(timeField)} holds no Unix time and no ISO 8601 time with a zone`,
    )
  if (timeField !== undefined && samples.length > 1 && rateHz === undefined)
    return void parsed.problems.push('an array of samples needs a rate; add the signal with --rate')
  for (const [k, sample] of samples.entries()) {
    const value = numberOf(sample)
    if (Number.isNaN(value) && sample !== null)
      parsed.problems.push(`${typeof sample === 'object' ? 'a nested value' : quoted(String(sample))} is not a number`)
    parsed.values.push(value)
    // The time of an array is that of its first sample.
    parsed.times.push(time + k / (rateHz ?? 1))
  }
}

/** A key with a dot in it takes precedence over a nested one. */
function valueAt(item: unknown, path: string): unknown {
  const own = (from: unknown, key: string): unknown =>
    typeof from === 'object' && from !== null && Object.hasOwn(from, key) ? Reflect.get(from, key) : undefined
  return own(item, path) ?? path.split('.').reduce(own, item)
}

function numberOf(sample: unknown): number {
  const isNumber = typeof sample === 'number' || typeof sample === 'boolean'
  const value = isNumber || (typeof sample === 'string' && DECIMAL.test(sample.trim())) ? Number(sample) : NaN
  return Math.abs(value) <= MAX_READING ? value : NaN
}

/** @returns Unix seconds. The magnitude of a number tells seconds from milliseconds, microseconds and nanoseconds. */
function timeOf(stamp: unknown): number {
  const number = numberOf(stamp)
  if (number >= 1e8) return number / (number < 1e11 ? 1 : number < 1e14 ? 1e3 : number < 1e17 ? 1e6 : 1e9)
  const parts = typeof stamp === 'string' ? /^(\d{4}-\d\d-\d\d[T ][\d:]+)(\.\d+)?(Z|[+-]\d\d:?\d\d)$/.exec(stamp) : null
  // `Date.parse` would cut the fraction to milliseconds, which are 18° of mains.
  return parts === null ? NaN : Date.parse(`${parts[1]}${parts[3]}`) / 1000 + Number(parts[2] ?? 0)
}
