import { seriesKey } from '../../../protocols/readings/series.ts'
import type { Zone } from '../../base/host/time-zone.ts'
import { LEAST_DATE_S, liveTimeProblem } from './clocks.ts'
import { DECIMAL, quoted } from './line-protocol.ts'
import type { Batch, NamedSignal } from './own-signal.ts'
import { MAX_READING, type SignalSettings } from './routes.ts'
import { anotherSource, type Admit } from './selection.ts'

interface Selection extends Pick<SignalSettings, 'field' | 'timeField' | 'rateHz' | 'level' | 'times'> {
  /** The zone of times that name none. */
  zone?: Zone | undefined
  /** When the message arrived. It decides between the two meanings of a local time in the hour that occurs twice. */
  arrivedMs?: number
}

export const MAX_MESSAGE_BYTES = 65_536

/** A string of JSON, or a word that C, Python or Arduino print for a failed measurement. */
const STRING_OR_NAN = /"(?:[^"\\]|\\.)*"?|([+-]?\b(?:nan|inf|infinity|ovf|none|undefined)\b)/gi
/** A local time that occurs twice is believed only this close to its arrival. */
const MAX_LATE_S = 900
const SWITCH = /^(?:(on|true)|off|false)$/i
const ISO_TIME = /^(\d{4}-\d\d-\d\d)[T ]([\d:]+)(\.\d+)? ?(Z|[+-]\d\d:?\d\d)?$/
/** A longer array holds samples, which would use up a signal's series. */
const MAX_ELEMENTS = 32
const MAX_DEPTH = 16
const NOT_FINITE = /^[+-]?(?:nan|inf|infinity|ovf)$/i
const NEEDS_RATE = 'an array of samples needs a rate; add the signal with --rate'

export interface ParsedPayload extends Batch {
  problems: string[]
  /** The message is about something else, as when a device sends only what has changed. */
  lacksField?: true
}

/**
 * Gives the readings of an MQTT message or of a serial line to the signal, and counts what is wrong with it. The signal
 * reads only the topic of its first reading.
 *
 * @returns the Unix time in seconds of the message's last reading, if it has one
 */
export function receive(
  signal: NamedSignal,
  message: string,
  zone: Zone | undefined,
  topic?: string,
): number | undefined {
  const selection = { ...signal.settings, zone, arrivedMs: signal.meshTimeMs }
  const admit = signal.readingWriter?.admit
  const { problems, lacksField, ...batch } = admit
    ? parseSeries(message, selection, admit, topic!)
    : parsePayload(message, selection)
  const hasReadings = !batch.values.every(Number.isNaN)
  const read = admit ? topic : signal.learned.facts.source?.series
  if (topic !== undefined && read === undefined && hasReadings) signal.learned.note({ source: { series: topic } })
  if (topic !== undefined && read !== undefined && topic !== read) {
    if (hasReadings) signal.noteBad(anotherSource('topic', topic, read, '--mqtt'))
    else signal.noteSkipped(`messages arrive, but none on ${read} has a reading`)
    return undefined
  }
  if (problems.length > 0) signal.noteBad(problems[0]!, problems.length)
  else if (!hasReadings) signal.noteSkipped(lacksField ? undefined : 'messages arrive, but hold no number')
  signal.take(batch)
  return batch.times.findLast(Number.isFinite)
}

/** Reads a message: a number, a JSON object with a number or an array of samples, or an array of either. */
export function parsePayload(payload: string, selection: Selection): ParsedPayload {
  const parsed: ParsedPayload = { values: [], times: [], problems: [] }
  const text = payload.trim()
  const document = jsonOf(text)
  const isIndexed = /^\d+(?:\.|$)/.test(selection.field ?? '') && valueAt(document, selection.field!) !== undefined
  if (!Array.isArray(document) || isIndexed) readItem(document, selection, parsed)
  else for (const item of document) readItem(item, selection, parsed)
  if (parsed.values.length < 2 || selection.rateHz !== undefined || !parsed.times.every(Number.isNaN)) return parsed
  // The elements could be samples in time, or different quantities such as the three phases of a meter.
  const first = Array.isArray(document)
    ? `0${isObject(document[0]) ? `.${selection.field ?? 'value'}` : ''}`
    : `${selection.field ?? 'value'}.0`
  return { values: [], times: [], problems: [`${NEEDS_RATE}, or choose one element with --field ${first}`] }
}

/** Reads every number of a message as a series, whose field is its path. Texts such as a device's name are left out. */
function parseSeries(payload: string, selection: Selection, admit: Admit, topic: string): ParsedPayload {
  const { field: wanted, timeField } = selection
  const parsed = { values: [] as number[], times: [] as number[], series: [] as string[], problems: [] as string[] }
  const [document, where] = [jsonOf(payload.trim()), ` of ${quoted(topic, 200)}`]
  if (typeof document === 'string' && /^[[{]/.test(document))
    parsed.problems.push(`${quoted(document)} is not valid JSON`)
  for (const item of timeField !== undefined && Array.isArray(document) ? document : [document]) {
    const time = timeField === undefined ? NaN : believedTime(valueAt(item, timeField), selection)
    const seen = new Set<string>()
    for (const [field, value] of numbersIn(item, undefined, 0)) {
      if (field === timeField || field !== (wanted ?? field)) continue
      const name = seriesKey(Object.entries({ field, topic }))
      if (typeof time === 'string') parsed.problems.push(`the field ${quoted(timeField!)}${where} ${time}`)
      else {
        const problem = typeof value === 'string' ? value : seen.has(field) ? 'it occurs twice' : admit(name)
        if (problem !== undefined) parsed.problems.push(`the field ${quoted(field)}${where}: ${problem}`)
        else {
          parsed.values.push(value as number)
          parsed.times.push(time)
          parsed.series.push(name)
        }
      }
      seen.add(field)
    }
  }
  return parsed
}

/** Yields each path with its number, or with what is wrong with it. */
function* numbersIn(item: unknown, path: string | undefined, depth: number): Generator<[string, number | string]> {
  const [field, value] = [path ?? 'value', numberOf(item)]
  if (!Number.isNaN(value)) yield [field, value]
  else if (typeof item === 'number' || (typeof item === 'string' && NOT_FINITE.test(item)))
    yield [field, `${item} is not a reading`]
  else if (!isObject(item)) return
  else if (depth === MAX_DEPTH) yield [field, 'it is nested too deeply']
  else if (Array.isArray(item) && item.length > MAX_ELEMENTS) yield [field, `it has more than ${MAX_ELEMENTS} elements`]
  else
    for (const [key, child] of Object.entries(item))
      yield* numbersIn(child, path === undefined ? key : `${path}.${key}`, depth + 1)
}

function isObject(item: unknown): item is object {
  return typeof item === 'object' && item !== null
}

/** What is not JSON stays text, which may still be a number such as `+21.5`. */
function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    const mended = /^[[{]/.test(text) ? text.replace(STRING_OR_NAN, (all, word) => (word ? `"${word}"` : all)) : text
    try {
      return JSON.parse(mended)
    } catch {
      return text
    }
  }
}

function readItem(item: unknown, selection: Selection, parsed: ParsedPayload): void {
  const { field, timeField, rateHz } = selection
  const found = isObject(item) ? valueAt(item, field ?? 'value') : item
  // Devices publish words such as Online, and other numbers, beside their JSON.
  const isWord = field !== undefined && typeof item === 'string' && /^\p{L}/u.test(item)
  const isUnnamed = !isObject(item) && !['value', '0'].includes(field ?? 'value') && !Number.isNaN(numberOf(item))
  if (found === undefined || isWord || isUnnamed) return void (parsed.lacksField = true)
  const time = timeField === undefined ? NaN : believedTime(valueAt(item, timeField), selection)
  if (typeof time === 'string') return void parsed.problems.push(`the field ${quoted(timeField!)} ${time}`)
  const samples: unknown[] = Array.isArray(found) ? found : [found]
  if (timeField !== undefined && samples.length > 1 && rateHz === undefined)
    return void parsed.problems.push(`${NEEDS_RATE}, or choose one element with --field ${field ?? 'value'}.0`)
  for (const [k, sample] of samples.entries()) {
    const value = numberOf(sample)
    if (Number.isNaN(value) && sample !== null)
      parsed.problems.push(`${typeof sample === 'object' ? 'a nested value' : quoted(String(sample))} is not a number`)
    parsed.values.push(value)
    // The time of an array is that of its first sample.
    parsed.times.push(time + k / (rateHz ?? 1))
  }
}

/** A key may contain dots at any depth. A longer key takes precedence over a nested one. */
function valueAt(item: unknown, path: string): unknown {
  if (!isObject(item)) return undefined
  if (Object.hasOwn(item, path)) return Reflect.get(item, path)
  for (let dot = path.lastIndexOf('.'); dot > 0; dot = path.lastIndexOf('.', dot - 1)) {
    const key = path.slice(0, dot)
    const found = Object.hasOwn(item, key) ? valueAt(Reflect.get(item, key), path.slice(dot + 1)) : undefined
    if (found !== undefined) return found
  }
  return undefined
}

function numberOf(sample: unknown): number {
  const state = typeof sample === 'string' ? SWITCH.exec(sample.trim()) : null
  if (state !== null) return state[1] === undefined ? 0 : 1
  const isNumber = typeof sample === 'number' || typeof sample === 'boolean'
  const value = isNumber || (typeof sample === 'string' && DECIMAL.test(sample.trim())) ? Number(sample) : NaN
  return Math.abs(value) <= MAX_READING ? value : NaN
}

/** @returns Unix seconds, or what is wrong with the field that holds the time */
function believedTime(stamp: unknown, { zone, arrivedMs, times: mode }: Selection): number | string {
  const times = timesOf(stamp, zone)
  if (times.length === 0)
    return 'holds no Unix time after 1973 and no ISO 8601 time with a zone; for local times, add the signal with --zone'
  if (arrivedMs === undefined || mode === 'count') return times[0]!
  const now = arrivedMs / 1000
  const time = times.length === 1 ? times[0] : times.find((one) => Math.abs(one - now) <= MAX_LATE_S)
  if (time === undefined) return `holds ${quoted(String(stamp))}, which occurs twice because the clocks go back`
  const wrong = liveTimeProblem(time, now)
  return wrong === undefined ? time : `holds ${quoted(String(stamp))}, which ${wrong}; check the sensor’s clock`
}

/** The magnitude of a number tells seconds from milliseconds, microseconds and nanoseconds. */
function timesOf(stamp: unknown, zone: Zone | undefined): number[] {
  const number = numberOf(stamp)
  if (number >= LEAST_DATE_S) return [number / (number < 1e11 ? 1 : number < 1e14 ? 1e3 : number < 1e17 ? 1e6 : 1e9)]
  const [, date, clock, fraction = 0, offset] = (typeof stamp === 'string' ? ISO_TIME.exec(stamp) : null) ?? []
  // `Date.parse` would move 30 February into March, and cut the fraction to milliseconds, which are 18° of mains.
  if (date === undefined || new Date(date).getUTCDate() !== Number(date.slice(-2))) return []
  const time = Date.parse(`${date}T${clock}${offset ?? 'Z'}`) / 1000 + Number(fraction)
  return Number.isNaN(time) ? [] : offset === undefined ? (zone?.timesOf(time) ?? []) : [time]
}
