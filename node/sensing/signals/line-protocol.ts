import type { Batch } from './own-signal.ts'
import { MAX_READING, type SignalSettings } from './routes.ts'

type Selection = Pick<SignalSettings, 'field' | 'measurement' | 'tag'>

const SECONDS = { ns: 1e-9, n: 1e-9, '': 1e-9, us: 1e-6, u: 1e-6, ms: 1e-3, s: 1, m: 60, h: 3600 }
/** Unix time in 1973. An earlier time was almost certainly sent in another unit. */
export const LEAST_DATE_S = 1e8
const MAX_NAMED_LINES = 10
const NUMBER = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?$|^[+-]?\d+i$|^\d+u$/
const BOOLEAN = /^(?:t|true|f|false)$/i

export interface ParsedLines extends Batch {
  bad: number
  /** What is wrong with the first few bad lines, each with its number. */
  problems: string[]
}

/** Reads the selected field from InfluxDB line protocol. A bad line costs only that line. */
export function parseLines(text: string, selection: Selection, precision: keyof typeof SECONDS): ParsedLines {
  const parsed: ParsedLines = { values: [], times: [], bad: 0, problems: [] }
  const refuse = (line: number, problem: string): void => {
    if (++parsed.bad <= MAX_NAMED_LINES) parsed.problems.push(`line ${line}: ${problem}`)
  }
  let firstWithoutField = 0
  for (const [at, raw] of text.split('\n').entries()) {
    const line = raw.trim()
    if (line === '' || line.startsWith('#')) continue
    const reading = readLine(line, selection, SECONDS[precision])
    if (reading === OTHER_SERIES) continue
    if (reading === OTHER_FIELDS) {
      firstWithoutField ||= at + 1
      continue
    }
    const isBad = typeof reading === 'string'
    if (isBad) refuse(at + 1, reading)
    // A bad line keeps its place, or every later reading of a counted stream would be too early.
    parsed.values.push(isBad ? NaN : reading[0])
    parsed.times.push(isBad ? NaN : reading[1])
  }
  if (parsed.values.length === 0 && firstWithoutField > 0)
    refuse(firstWithoutField, `there is no field ${quoted(selection.field!)}`)
  return parsed
}

const OTHER_SERIES = Symbol('other series')
const OTHER_FIELDS = Symbol('other fields')

/** @returns the value and its time, or what is wrong */
function readLine(line: string, selection: Selection, unitS: number) {
  const seriesEnd = find(line, ' ', 0, false)
  if (seriesEnd === line.length) return 'a line needs a measurement, a space and fields, as in `volts value=230.1`'
  if (!isSelected(line.slice(0, seriesEnd), selection)) return OTHER_SERIES
  const rest = line.slice(seriesEnd).trimStart()
  const fieldsEnd = find(rest, ' ', 0, true)
  const fields = split(rest.slice(0, fieldsEnd), true).map(pairOf)
  const wanted = selection.field ?? (fields.length === 1 ? fields[0]![0] : 'value')
  if (fields.some(([key, value]) => key === '' || value === '')) return 'a field must be written as name=value'
  const [, text] = fields.find(([key]) => key === wanted) ?? []
  if (text === undefined)
    return selection.field === undefined
      ? 'the line has several fields and none is called value; add the signal with --field'
      : OTHER_FIELDS
  const value = NUMBER.test(text) ? Number.parseFloat(text) : BOOLEAN.test(text) ? Number(/^t/i.test(text)) : NaN
  if (!(Math.abs(value) <= MAX_READING)) return `${quoted(text)} is not a number`
  const stamp = rest.slice(fieldsEnd).trimStart()
  if (stamp === '') return [value, NaN] as const
  if (!/^-?\d{1,19}$/.test(stamp)) return `the time ${quoted(stamp)} is not a whole number`
  // A double holds the present to a quarter of a microsecond, which is finer than any clock bound.
  const time = Number(stamp) * unitS
  return time < LEAST_DATE_S
    ? `the time ${stamp} is before 1973; check the parameter precision`
    : ([value, time] as const)
}

function isSelected(series: string, { measurement, tag }: Selection): boolean {
  if (measurement === undefined && tag === undefined) return true
  const [name = '', ...tags] = split(series, false)
  if (measurement !== undefined && unescaped(name) !== measurement) return false
  const pairs = tags.map(pairOf)
  return Object.entries(tag ?? {}).every(([key, value]) => pairs.some(([k, v]) => k === key && unescaped(v) === value))
}

/** @returns where `mark` occurs outside escapes and quoted values, or the length of the text */
function find(text: string, mark: string, from: number, hasQuotes: boolean): number {
  let isQuoted = false
  for (let at = from; at < text.length; at++) {
    const character = text[at]
    if (character === '\\') at++
    else if (hasQuotes && character === '"' && (isQuoted || text[at - 1] === '=')) isQuoted = !isQuoted
    else if (character === mark && !isQuoted) return at
  }
  return text.length
}

function split(text: string, hasQuotes: boolean): string[] {
  const parts: string[] = []
  for (let from = 0; from <= text.length; from += parts.at(-1)!.length + 1)
    parts.push(text.slice(from, find(text, ',', from, hasQuotes)))
  return parts
}

function pairOf(text: string): [key: string, value: string] {
  const at = find(text, '=', 0, false)
  return [unescaped(text.slice(0, at)), text.slice(at + 1)]
}

function unescaped(text: string): string {
  return text.includes('\\') ? text.replace(/\\([ ,=\\])/g, '$1') : text
}

export function quoted(text: string): string {
  return JSON.stringify(text.length > 40 ? `${text.slice(0, 40)}…` : text)
}
