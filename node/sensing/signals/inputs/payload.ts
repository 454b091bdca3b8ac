import { seriesKey } from '../../../../protocols/readings/series.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import type { Zone } from '../../../base/host/time-zone.ts'
import { anotherSource, isOwnDevice, readBound, type Bound, type Source } from './binding.ts'
import { withChannels } from './channels.ts'
import { LEAST_DATE_S, liveTimeProblem } from './clocks.ts'
import { doubtfulIn, hasTags, idsAlong, idsOf, mayBeId, type Ids, type Naming } from './devices.ts'
import { isObject, jsonOf, numberOf, valueAt } from './json.ts'
import type { Learned } from '../learned.ts'
import { quoted } from './line-protocol.ts'
import type { NamedSignal } from '../own-signal.ts'
import type { SignalSettings } from '../routes.ts'
import { flagsOf, type Admit } from './selection.ts'
import { isExcluded, nameSeries } from './series-names.ts'
import type { TextFields } from './text-fields.ts'

interface Selection extends Naming, Pick<SignalSettings, 'rateHz' | 'level' | 'times' | 'exclude'> {
  texts?: TextFields
  learned?: Learned
  /** The zone of times that name none. */
  zone?: Zone | undefined
  /** When the message arrived. It decides between the two meanings of a local time in the hour that occurs twice. */
  arrivedMs?: number
  /** If it is present, a reading from a wrong clock counts as one without a time, and this is told why. */
  onWrongClock?: ((problem: string) => void) | undefined
  /** A bare number counts as the field, whatever that is called. */
  takesBare?: boolean
}

export const MAX_MESSAGE_BYTES = 65_536

/** A local time that occurs twice is believed only this close to its arrival. */
const MAX_LATE_S = 900
const ISO_TIME = /^(\d{4}-\d\d-\d\d)[T ]([\d:]+)(\.\d+)? ?(Z|[+-]\d\d:?\d\d)?$/
/** A longer array holds samples, which would use up a signal's series. */
const MAX_ELEMENTS = 32
const MAX_DEPTH = 16
const NOT_FINITE = /^[+-]?(?:nan|inf|infinity|ovf)$/i
/** A number with a decimal comma or a unit, which is meant as a reading. */
const ALMOST_NUMBER = /^[+-]?\d+(?:,\d+|(?:[.,]\d+)? ?(?:%|°.?)|[.,]\d+ ?\p{L}+)$/u
/** A line of a log, such as `[D][sensor]`, only looks like JSON. */
const JSON_START = /^\{|^\[\s*[[{"\d-]/
export const EXCLUDED = 'messages arrive, but --exclude leaves them out'
const NEEDS_RATE = 'an array of samples needs a rate; add the signal with --rate'

export interface ParsedPayload extends Bound {
  problems: string[]
  /** The message is about something else, as when a device sends only what has changed. */
  lacksField?: true
  /** Why the message was not selected. */
  miss?: string
  /** What the owner should check, although the readings were taken. */
  doubt?: string
}

/**
 * Gives the readings of an MQTT message or of a serial line to the signal, and counts what is wrong with it.
 *
 * @returns the Unix time in seconds of the message's last reading, if it has one
 */
export function receive(
  signal: NamedSignal,
  message: string,
  zone: Zone | undefined,
  topic?: string,
): number | undefined {
  const { settings, readingWriter, isOld } = signal
  const selection: Selection = {
    ...settings,
    zone,
    isOld,
    texts: signal.texts,
    learned: signal.learned,
    arrivedMs: signal.meshTimeMs,
    onWrongClock: readingWriter === undefined ? (problem) => signal.note(problem) : undefined,
    takesBare: isOld && topic !== undefined && !/[#+]/.test(settings.mqtt ?? ''),
  }
  const { problems, lacksField, miss, doubt, ...batch } = readingWriter?.admit
    ? parseSeries(message, selection, readingWriter.admit, topic!)
    : readBound(signal, (source) => parsePayload(message, selection, topic, source))
  if (doubt !== undefined) signal.note(doubt)
  if (problems.length > 0) signal.noteBad(problems[0]!, problems.length)
  else if (batch.values.every(Number.isNaN))
    signal.noteSkipped(miss ?? (lacksField ? undefined : 'messages arrive, but hold no number'))
  signal.take(batch)
  return batch.times.findLast(Number.isFinite)
}

/**
 * Reads a message: a number, a JSON object with a number or an array of samples, or an array of either. Only the topic and
 * the device of the first reading are read, and the others are refused.
 *
 * @param source - that of the signal's earlier readings
 */
export function parsePayload(payload: string, selection: Selection, topic = '', source?: Source): ParsedPayload {
  const parsed: ParsedPayload = { values: [], times: [], problems: [], source }
  const document = jsonOf(payload)
  const isIndexed = /^\d+(?:\.|$)/.test(selection.field ?? '') && valueAt(document, selection.field!) !== undefined
  for (const item of !Array.isArray(document) || isIndexed ? [document] : document)
    readItem(item, selection, topic, parsed)
  if (parsed.values.length < 2 || selection.rateHz !== undefined || !parsed.times.every(Number.isNaN)) return parsed
  // The elements could be samples in time, or different quantities such as the three phases of a meter.
  const first = Array.isArray(document)
    ? `0${isObject(document[0]) ? `.${selection.field ?? 'value'}` : ''}`
    : `${selection.field ?? 'value'}.0`
  return { values: [], times: [], source, problems: [`${NEEDS_RATE}, or choose one element with --field ${first}`] }
}

function readItem(item: unknown, selection: Selection, topic: string, parsed: ParsedPayload): void {
  const { field = 'value', timeField, rateHz, takesBare = false } = selection
  const found = isObject(item) ? valueAt(item, field) : item
  // Devices publish words such as Online, and other numbers, beside their JSON.
  const isWord = selection.field !== undefined && typeof item === 'string' && /^\p{L}/u.test(item)
  const isUnnamed = !isObject(item) && !takesBare && !['value', '0'].includes(field) && !Number.isNaN(numberOf(item))
  if (found === undefined || isWord || isUnnamed) return void (parsed.lacksField = true)
  const ids = idsAlong(item, field, selection)
  if (!hasTags(item, ids, selection)) return void (parsed.miss = unmatched(selection))
  const samples: unknown[] = Array.isArray(found) ? found : [found]
  // A serial line also carries noise and greetings, which say nothing about the readings after them.
  const isText = typeof found === 'string' && topic !== ''
  const read = isText
    ? selection.texts?.read(found, joinPath(topic, field), `${topic} ${field} ${seriesKey(ids)}`)
    : undefined
  const values = read === undefined ? samples.map(numberOf) : [typeof read === 'string' ? NaN : read]
  const hasNumber = !values.every(Number.isNaN)
  const device = ids.size === 0 ? ids : idsAlong(item, field, { ...selection, skipsChannels: true })
  const channel = seriesKey([...ids].filter(([tag]) => !device.has(tag)))
  const own: Source = {
    series: topic,
    ...(device.size > 0 && { device: seriesKey(device) }),
    ...(channel !== '' && { channel }),
  }
  const { source = own } = parsed
  const isOtherChannel = channel !== '' && ![undefined, '', channel].includes(source.channel)
  const isOtherDevice = (hasNumber || own.device !== undefined) && !isOwnDevice(source, own.device)
  if (source.series !== topic || isOtherChannel || isOtherDevice) {
    if (hasNumber) parsed.problems.push(anotherOrigin(own, source))
    return void (parsed.miss = `messages arrive, but none from ${source.device ?? source.series} has a reading`)
  }
  const doubtful = doubtfulIn(item, ids, selection)
  for (const [key, value] of Object.entries(doubtful)) {
    const first = source.doubtful?.[key] ?? value
    if (String(first) !== String(value) && (mayBeId(key, first) || mayBeId(key, value)))
      return void parsed.problems.push(changedField(key, first, value))
  }
  const time = timeField === undefined ? NaN : believedTime(valueAt(item, timeField), selection)
  if (typeof time === 'string') return void parsed.problems.push(`the field ${quoted(timeField!)} ${time}`)
  if (timeField !== undefined && samples.length > 1 && rateHz === undefined)
    return void parsed.problems.push(`${NEEDS_RATE}, or choose one element with --field ${field}.0`)
  if (hasNumber) parsed.source = source
  if (hasNumber && channel !== '' && source.channel === undefined) parsed.source = { ...source, channel }
  if (hasNumber && source.doubtful === undefined && Object.keys(doubtful).length > 0)
    parsed.source = { ...parsed.source!, doubtful }
  for (const [k, sample] of samples.entries()) {
    if (typeof read === 'string') parsed.problems.push(read)
    else if (Number.isNaN(values[k]) && sample !== null)
      parsed.problems.push(`${typeof sample === 'object' ? 'a nested value' : quoted(String(sample))} is not a number`)
    parsed.values.push(values[k]!)
    // The time of an array is that of its first sample.
    parsed.times.push(time + k / (rateHz ?? 1))
  }
}

function joinPath(topic: string, field: string): string {
  return field === 'value' ? topic : `${topic}/${field}`
}

function describeDoubt(field: string, where: string): string {
  return `the field ${quoted(field)}${where} may tell channels apart; if it does, give --id-fields auto,FIELD, and otherwise --id-fields auto`
}

function changedField(field: string, first: unknown, value: unknown): string {
  const [name, before, now] = [field, first, value].map((one) => quoted(String(one)))
  return `a message with ${now} instead of ${before} in the field ${name} is refused, because it may come from another channel; in ${kairos('signal set')}, choose one with --tag, or give --id-fields auto if it is the same sensor`
}

function anotherOrigin(refused: Source, read: Source): string {
  if (refused.series !== read.series) return anotherSource('topic', refused.series, read.series, '--mqtt')
  const choice = '--tag, give --id-fields none if these are one device'
  const listIds = ({ device, channel }: Source): string => [device, channel].filter(Boolean).join()
  return anotherSource('device', listIds(refused), listIds(read), choice)
}

function unmatched(selection: Selection): string {
  return `messages arrive, but none matches ${flagsOf(selection)}`
}

/** Reads every number of a message as a series, whose field is its path. The ids of its device become tags. */
function parseSeries(payload: string, selection: Selection, admit: Admit, topic: string): ParsedPayload {
  const { field: wanted, timeField } = selection
  const series: string[] = []
  const parsed: ParsedPayload = { values: [], times: [], series, problems: [], source: undefined }
  // Six bare digits may be a colour, so they are judged as a text.
  const [document, where] = [/^\d{6}$/.test(payload) ? payload : jsonOf(payload), ` of ${quoted(topic, 200)}`]
  if (typeof document === 'string' && JSON_START.test(document))
    parsed.problems.push(`the message ${quoted(document)}${where} is not valid JSON`)
  if (typeof document === 'string' && ALMOST_NUMBER.test(document))
    parsed.problems.push(`the message ${quoted(document)}${where} is not a number`)
  const isList =
    Array.isArray(document) && (timeField !== undefined || document.every((one) => idsOf(one, selection).ids.size > 0))
  for (const item of isList ? document : [document]) {
    const time = timeField === undefined ? NaN : believedTime(valueAt(item, timeField), selection)
    const seen = new Set<string>()
    for (const { field, ids, ...leaf } of numbersIn(item, selection, topic, [], new Map())) {
      const tags = [['field', field], ['topic', topic], ...ids] as const
      if (field === timeField) continue
      if (isExcluded(tags, selection.exclude)) {
        parsed.miss = EXCLUDED
        continue
      }
      const name = nameSeries(tags)
      const value = 'text' in leaf ? selection.texts!.read(leaf.text, joinPath(topic, field), name) : leaf.value
      if (selection.idFields === undefined && mayBeId(field, 'text' in leaf ? leaf.text : leaf.value))
        parsed.doubt = describeDoubt(field, where)
      if (Number.isNaN(value)) continue
      if (field !== (wanted ?? field)) parsed.lacksField = true
      else if (!hasTags(item, ids, selection)) parsed.miss = unmatched(selection)
      else if (typeof time === 'string') parsed.problems.push(`the field ${quoted(timeField!)}${where} ${time}`)
      else {
        const problem = typeof value === 'string' ? value : seen.has(name) ? 'it occurs twice' : admit(name)
        if (problem !== undefined)
          parsed.problems.push(
            `the field ${quoted(field)}${where}: ${problem}${'text' in leaf ? '; --exclude leaves a field out' : ''}`,
          )
        else {
          parsed.values.push(value as number)
          parsed.times.push(time)
          series.push(name)
        }
      }
      seen.add(name)
    }
  }
  return parsed
}

/** Yields each path with its number or text, or with what is wrong with it. */
function* numbersIn(
  item: unknown,
  naming: Selection,
  topic: string,
  path: readonly string[],
  ids: Ids,
): Generator<{ field: string; ids: Ids } & ({ value: number | string } | { text: string })> {
  const [field, value] = [path.length === 0 ? 'value' : path.join('.'), numberOf(item)]
  if (field !== 'auto' && naming.idFields?.includes(field)) return
  if (typeof item === 'string' && !NOT_FINITE.test(item)) yield { field, text: item, ids }
  else if (!Number.isNaN(value)) yield { field, value, ids }
  else if (typeof item === 'number' || typeof item === 'string') yield { field, value: `${item} is not a reading`, ids }
  else if (!isObject(item)) return
  else if (path.length === MAX_DEPTH) yield { field, value: 'it is nested too deeply', ids }
  else if (Array.isArray(item) && item.length > MAX_ELEMENTS)
    yield { field, value: `it has more than ${MAX_ELEMENTS} elements`, ids }
  else {
    const inner = idsOf(item, naming, path, ids)
    const isOpen = naming.idFields === undefined && !naming.isOld
    const within = isOpen ? withChannels(item, [topic, ...path], inner.ids, naming.learned!) : inner.ids
    for (const [key, child] of Object.entries(item))
      if (!inner.keys.includes(key)) yield* numbersIn(child, naming, topic, [...path, key], within)
  }
}

/** @returns Unix seconds, or what is wrong with the field that holds the time */
function believedTime(stamp: unknown, selection: Selection): number | string {
  const { zone, arrivedMs, times: mode, onWrongClock } = selection
  const times = timesOf(stamp, zone)
  if (times.length === 0)
    return 'holds no Unix time after 1973 and no ISO 8601 time with a zone; for local times, add the signal with --zone'
  if (arrivedMs === undefined || mode === 'count') return times[0]!
  const now = arrivedMs / 1000
  const time = times.length === 1 ? times[0] : times.find((one) => Math.abs(one - now) <= MAX_LATE_S)
  if (time === undefined) return `holds ${quoted(String(stamp))}, which occurs twice because the clocks go back`
  const wrong = liveTimeProblem(time, now)
  // A signal that only measures drops and counts the times in the future itself.
  if (wrong === undefined || (onWrongClock !== undefined && time > now)) return time
  const problem = `holds ${quoted(String(stamp))}, which ${wrong}; check the sensor’s clock`
  if (onWrongClock === undefined) return problem
  onWrongClock(`readings get their time of arrival, because the field ${quoted(selection.timeField!)} ${problem}`)
  return NaN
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
