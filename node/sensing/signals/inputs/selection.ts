import { anotherSource, MAX_NAME_CHARS, type Bound, type Source } from './binding.ts'
import { PushedTimes } from './clocks.ts'
import {
  fieldValue,
  parsePoints,
  quoted,
  SeriesCache,
  type BadLine,
  type Point,
  type Precision,
  type Series,
} from './line-protocol.ts'
import type { SignalSettings } from '../routes.ts'
import { isExcluded, nameSeries } from './series-names.ts'

interface Selection extends Pick<SignalSettings, 'field' | 'measurement' | 'tag' | 'exclude'> {
  admit?: Admit | undefined
  clock?: PushedTimes
  /** Only batches with the same settings may share it. */
  cache?: SeriesCache
}

/** Present if the signal keeps many series. @returns why a series is refused */
export type Admit = (series: string) => string | undefined

const MAX_NAMED_LINES = 10

export interface ParsedLines extends Bound {
  bad: number
  /** What is wrong with the first few bad lines, each with its number. */
  problems: string[]
  /** Why no line was selected. */
  miss?: { text: string; lacksField: boolean }
}

/**
 * Reads the selected field from line protocol. Where the selection fits several series or fields, only that of the first
 * reading is read, and the others are refused.
 *
 * @param source - that of the signal's earlier readings
 */
export function parseLines(text: string, selection: Selection, precision: Precision, source?: Source): ParsedLines {
  const parsed: ParsedLines = {
    values: [],
    times: [],
    bad: 0,
    problems: [],
    source,
    ...(selection.admit && { series: [] }),
  }
  const { clock = new PushedTimes(), cache = new SeriesCache() } = selection
  let [otherSeries, otherFields, last]: (Point | undefined)[] = []
  for (const point of parsePoints(text, precision, cache)) {
    if (point.series !== undefined && !isSelected(point.series, selection)) {
      if ('fields' in point) otherSeries ??= point
    } else if ('problem' in point) refuse(parsed, point, point.problem + swallowed(point))
    else if (selection.field !== undefined && textOf(point, selection.field) === undefined) otherFields ??= point
    else if (selection.admit !== undefined) readAllFields(parsed, (last = point), selection, cache, clock)
    else readPoint(parsed, point, selection.field ?? (point.fields.length === 1 ? point.fields[0]![0] : 'value'), clock)
  }
  if (parsed.values.length + parsed.bad > 0) return parsed
  if (otherFields !== undefined)
    parsed.miss = { text: `line ${otherFields.line}: there is no field ${quoted(selection.field!)}`, lacksField: true }
  else if (otherSeries !== undefined) {
    const example = quoted(otherSeries.series.key, MAX_NAME_CHARS)
    parsed.miss = { text: `lines such as ${example} arrive, but none matches ${flagsOf(selection)}`, lacksField: false }
  } else if (last !== undefined)
    parsed.miss = { text: 'lines arrive, but their fields hold only texts or are excluded', lacksField: false }
  return parsed
}

function textOf({ fields }: Point, name: string): string | undefined {
  return fields.find((field) => field[0] === name)?.[1]
}

function readPoint(parsed: ParsedLines, point: Point, field: string, clock: PushedTimes): void {
  const { series, time } = point
  const { source } = parsed
  const text = textOf(point, field)
  if (text === undefined)
    return refuse(parsed, point, 'the line has several fields and none is called value; add the signal with --field')
  if (source !== undefined && source.series !== series.key)
    return refuse(parsed, point, anotherSource('series', series.key, source.series, '--measurement or --tag'), false)
  if (source !== undefined && source.field !== field)
    return refuse(parsed, point, anotherSource('field', field, source.field ?? '', '--field'), false)
  const value = fieldValue(text, field, series.measurement)
  if (typeof value === 'string') return refuse(parsed, point, value)
  const wrong = clock.problemOf(time)
  if (wrong !== undefined) return refuse(parsed, point, wrongTime(wrong))
  parsed.source ??= { series: series.key, field }
  parsed.values.push(value)
  parsed.times.push(time)
}

function readAllFields(
  parsed: ParsedLines,
  point: Point,
  selection: Selection,
  cache: SeriesCache,
  clock: PushedTimes,
): void {
  const { series, fields, time } = point
  const wrong = clock.problemOf(time)
  if (wrong !== undefined) return refuse(parsed, point, wrongTime(wrong))
  for (const { 0: field, 1: text } of fields) {
    if (text.startsWith('"') || field !== (selection.field ?? field)) continue
    const name = cache.findName(series, field) ?? cache.addName(series, field, nameOf(series, field, selection))
    if (name === '') continue
    const value = fieldValue(text, field, series.measurement)
    const problem = typeof value === 'string' ? value : selection.admit!(name)
    if (problem !== undefined) refuse(parsed, point, `the field ${quoted(field)}: ${problem}`)
    else {
      parsed.values.push(value as number)
      parsed.times.push(time)
      parsed.series!.push(name)
    }
  }
}

/** A line's own tags called `field`, `measurement` or `series` make way. @returns '' if the series is excluded */
function nameOf({ measurement, tags }: Series, field: string, { exclude }: Selection): string {
  const own = [...tags].map(
    ([tag, value]) => [tag.replace(/^(?:tag_)*(?:field|measurement|series)$/, 'tag_$&'), value] as const,
  )
  const all = [['measurement', measurement], ['field', field], ...own] as const
  return isExcluded(all, exclude) ? '' : nameSeries(all)
}

function wrongTime(problem: string): string {
  return `the time ${problem}; check the sensor’s clock and the parameter precision`
}

function refuse(parsed: ParsedLines, point: Point | BadLine, problem: string, mayBeOwn = true): void {
  parsed.bad += 'lines' in point ? point.lines : 1
  if (parsed.problems.length < MAX_NAMED_LINES) parsed.problems.push(`line ${point.line}: ${problem}`)
  const isOther = parsed.source !== undefined && point.series !== undefined && point.series.key !== parsed.source.series
  if (!mayBeOwn || parsed.series !== undefined || (isOther && 'fields' in point)) return
  // A bad line keeps its place, or every later reading of a counted stream would be too early.
  parsed.values.push(NaN)
  parsed.times.push(NaN)
}

function swallowed({ line, lines }: BadLine): string {
  return lines > 1 ? `, which costs all lines up to ${line + lines - 1}` : ''
}

function isSelected({ measurement: name, tags }: Series, { measurement = name, tag }: Selection): boolean {
  for (const key in tag) if (tags.get(key) !== tag[key]) return false
  return name === measurement
}

export function flagsOf({ measurement, tag = {} }: Pick<Selection, 'measurement' | 'tag'>): string {
  const tags = Object.entries(tag).map(([key, value]) => `--tag ${key}=${value}`)
  return [...(measurement === undefined ? [] : [`--measurement ${measurement}`]), ...tags].join(' ')
}
