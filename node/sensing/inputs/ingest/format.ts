import { CodedError, orUndefined } from '../../../../protocols/shared/errors.ts'
import { fieldsOf, type Separator } from '../../../base/text/csv.ts'
import { type Cells, CsvCells, JsonCells, parseObject } from './cells.ts'
import type { TimeColumns } from './date-parts.ts'
import { MAX_IMPORTED_CHARS } from './lines.ts'
import { BOOLEAN, type NumberReader } from './numbers.ts'
import { placedAt, tooLong } from './placed.ts'
import type { Row } from './quotes.ts'
import { findTimeColumns, isDated, namedTimeColumns, type Sample } from './time-columns.ts'

/** Which columns to read, by name or by number from 1. */
export interface Wanted {
  /** Defaults to every column whose first row holds a number, except the time columns. */
  readonly values: readonly string[] | undefined
  /** One column, or those of the parts of a time with commas between them. */
  readonly time: string | undefined
  /** Without `time`, the times are looked for. */
  readonly findsTime?: boolean
  /** The table is imported, so every row keeps the time that the file gives it, even if that time repeats or goes back. */
  readonly keepsTimes?: true
  /** How many characters to read ahead to detect the time format. The default is 0, because a stream may be slow. */
  readonly ahead?: number
  /** Detected from the input by default. */
  readonly format?: 'csv' | 'ndjson' | undefined
  /** how many rows may be above the header; default 50 */
  readonly headerRows?: number | undefined
}

/** How a recording is written. */
export interface Format {
  readonly cells: Cells
  /** The names of all columns. */
  readonly names: readonly string[]
  /** the columns to read */
  readonly values: readonly number[]
  readonly time: TimeColumns | undefined
  /** the line with the names, if there is one */
  readonly header?: string | undefined
  /** Tells whether a line that looks like a comment is a row, whose first cell is a text such as #ff0000. */
  readonly isRow?: (text: string) => boolean
  /** the first row that holds data */
  readonly from: number
  /** A description of the format for users. */
  readonly text: string
}

interface Filled {
  readonly line: number
  readonly text: string
}

const SEPARATORS: readonly Separator[] = [',', ';', '\t', '|', ' ']
const SEPARATOR_NAMES = { ',': 'commas', ';': 'semicolons', '\t': 'tabs', '|': 'bars', ' ': 'spaces' }
/** The header must be within this many rows. */
const HEADER_ROWS = 50
const SCORED_ROWS = 50
const UNIT_ROWS = 2
/** Services and loggers number their rows in these columns. */
const COUNTER = /^(?:table|entry_id|record|id|index|no\.?|#)$/i

/**
 * Finds out how a recording is written, by its first rows.
 *
 * @param isAll - whether the input ends with these rows
 * @returns undefined if more rows are needed
 * @throws CodedError E_INPUT_COLUMN when a column is missing or duplicated, with the line and the available columns
 */
export function findFormat(
  rows: readonly Row[],
  asked: Wanted,
  numbers: NumberReader,
  isAll: boolean,
): Format | undefined {
  const filled = rows.filter((row): row is Filled => row.text !== null)
  const wanted = { ...asked, times: timeNames(asked.time, filled) }
  const given = /^sep=([,;\t|])$/i.exec(filled[0]?.text.trim() ?? '')?.[1] as Separator | undefined
  const separators = given === undefined ? SEPARATORS : [given]
  const lines = given === undefined ? filled : filled.slice(1)
  const json = wanted.format === 'csv' ? -1 : lines.findIndex(({ text }) => text.trimStart().startsWith('{'))
  const { headerRows = HEADER_ROWS } = wanted
  const top = lines.slice(0, headerRows)
  const search = { lines, separators, wanted, numbers }
  const found = wanted.format === 'ndjson' ? undefined : bestHeader(search, json < 0 ? top : top.slice(0, json))
  if (found !== undefined) return csvFormat(search, found, isAll)
  if (json >= 0 || wanted.format === 'ndjson') return jsonFormat(search, Math.max(0, json), isAll)
  if (!isAll && lines.length < headerRows) return undefined
  // Without its columns no later line can be read, so nothing is let through here.
  const long = rows.find(({ text }) => text === null)
  if (long !== undefined)
    throw placedAt(long.line, tooLong('shorten the line', wanted.keepsTimes && MAX_IMPORTED_CHARS))
  if (lines.length < (wanted.values === undefined ? 2 : 1)) return undefined
  throw missingColumn(search)
}

/** Whether a row holds more than spaces, separators, a comment, a marker or a fence of Markdown. */
export function isFilled(text: string): boolean {
  return !isComment(text) && !isMarker(text) && isPart(text)
}

/** Like `isFilled`, but accepts a comment, because it may be the header. */
export function isPart(text: string): boolean {
  return /[^\s,;|\p{Cc}]/u.test(text) && !text.startsWith('```')
}

/** A name with commas stands for several columns, unless the header has it in one. */
function timeNames(time: string | undefined, lines: readonly Filled[]): string[] {
  if (time?.includes(',') !== true) return time === undefined ? [] : [time]
  const hasName = (text: string, mark: Separator) =>
    text.includes(mark) && fieldsOf(text, mark)?.some((name) => sameName(name, time))
  const isWhole = lines.slice(0, HEADER_ROWS).some(({ text }) => SEPARATORS.some((mark) => hasName(text, mark)))
  return isWhole ? [time] : time.split(',')
}

/** All names that are looked for, those of the time last. */
function askedOf({ values = [], times }: Search['wanted']): readonly string[] {
  return [...values, ...times]
}

interface Search {
  readonly lines: readonly Filled[]
  readonly separators: readonly Separator[]
  readonly wanted: Wanted & { readonly times: readonly string[] }
  readonly numbers: NumberReader
}

interface Header {
  readonly separator: Separator
  readonly names: readonly string[]
  readonly values: readonly number[]
  readonly times: readonly number[]
  /** An index into the lines. */
  readonly from: number
  /** number of its line; undefined for a file without one */
  readonly line: number | undefined
}

/** The first row that names what is wanted, read with the separator that fits the rows below it best. */
function bestHeader(search: Search, top: readonly Filled[]): Header | undefined {
  const asked = askedOf(search.wanted).filter((name) => !isNumbered(name))
  for (const [at, { text }] of top.entries()) {
    // Most rows can be ruled out as the header without splitting them.
    if (!asked.every((name) => plainName(text.replaceAll('""', '"')).includes(plainName(name)))) continue
    const headers = search.separators.flatMap((separator) => headerAt(search, at, separator) ?? [])
    const scores = headers.map((header) => score(search, header))
    const best = headers[scores.indexOf(Math.max(...scores))]
    if (best !== undefined) return best
  }
  return undefined
}

function headerAt({ lines, wanted }: Search, at: number, separator: Separator): Header | undefined {
  const { line, text } = lines[at]!
  const names = fieldsOf(text.replace(/^\s*(?:#|%(?!\s*[,;\t|])|\/\/)\s*/, ''), separator)?.map((name) => name.trim())
  if (names === undefined) return undefined
  const asked = askedOf(wanted)
  const byPlace = (name: string) =>
    isNumbered(name) && (isComment(text) || (Number(name) <= names.length && !mayBeHeader(names)))
  const found = asked.map((name) => columnOf(byPlace(name) ? names.map(() => '') : names, name, line))
  if (found.includes(-1)) return undefined
  const isNamed = asked.some((name, k) => !isNumbered(name) || (!byPlace(name) && sameName(names[found[k]!]!, name)))
  const isData = names.some(isNumeric)
  const isSure =
    isNamed ||
    (wanted.keepsTimes === true &&
      !isComment(text) &&
      isAboveTimes(lines.slice(at + 1, at + SCORED_ROWS), names, separator))
  if (!isSure && !beginsTable(lines.slice(at), names, separator)) return undefined
  const hasHeader = isSure || !isData
  // pandas and R write their index as a first column without a name.
  if (wanted.keepsTimes && names[0] === '' && !names.includes('index')) names[0] = 'index'
  const times = found.slice(wanted.values?.length ?? 0)
  const values = wanted.values === undefined ? [] : found.slice(0, wanted.values.length)
  return {
    separator,
    names: names.map((name, k) => (hasHeader && name !== '' ? name : `${k + 1}`)),
    values,
    times,
    from: hasHeader ? at + 1 : at,
    line: hasHeader ? line : undefined,
  }
}

/** Whether all rows below these names have a time in the same column. Their other cells may then hold anything. */
function isAboveTimes(below: readonly Filled[], names: readonly string[], separator: Separator): boolean {
  if (separator === ' ' || names.length < 2 || below.length === 0 || names.some(isMoment) || !mayBeHeader(names))
    return false
  const rows = below.map(({ text }) => fieldsOf(text, separator))
  return names.some((_, at) => rows.every((row) => row?.length === names.length && isMoment(row[at]!)))
}

function isMoment(cell: string): boolean {
  return isDated(cell) || Number(cell) >= 1e8
}

/**
 * Whether these fields can be column names. A 2 in a row of samples is not a name, but it is in `time,1,2` and `0,1,2`.
 */
function mayBeHeader(names: readonly string[]): boolean {
  const numbers = names.filter(isNumeric)
  const isCounted = numbers.every((name, k) => Number(name) === Number(numbers[0]) + k)
  const hasWord = names.some((name) => /^\p{L}/u.test(name))
  return numbers.every((name) => /^\d+$/.test(name)) && (isCounted || hasWord)
}

/**
 * Whether a line that names no wanted column is the header or the first row. A comment is the header only if it has as
 * many fields as the row below, and none of them is a number or looks like a setting.
 */
function beginsTable([first, ...rest]: readonly Filled[], names: readonly string[], separator: Separator): boolean {
  const isData = names.some(isNumeric)
  if (!isComment(first!.text)) {
    const below = rest.filter(({ text }) => !isComment(text) && !isMarker(text))
    return isAboveData(below, separator, names)
  }
  const width = fieldsOf(rest[0]?.text ?? '', separator)?.length
  const isHeader = !isData && width === names.length && !names.some((name) => /[=:]/.test(name))
  return isHeader && !isComment(rest[0]!.text) && isAboveData(rest, separator, names)
}

/** Recognises the comments of numpy, MATLAB and many devices. #N/A and #REF! are not comments but spreadsheet cells. */
function isComment(text: string): boolean {
  // A row may begin with a semicolon too, so a comment of that kind must have words and no second semicolon.
  return /^\s*(?:#(?![\w/]+[!?/])|%|\/\/|!\s*\p{L}|;+\s*\p{L}[^;\s=:]*[\s=:]+[^;\s][^;]*$)/u.test(text)
}

/** A line that a device puts between its rows to mark an event, such as `*** paused ***` or `[start]`. */
function isMarker(text: string): boolean {
  return (
    /^\s*(?:([*=-])\1{2,}.*\1{3}|\[[^\],;\t]*\p{L}[^\],;\t]*\]|<[^>,;\t]*\p{L}[^>,;\t]*>)\s*$/u.test(text) &&
    /\p{L}/u.test(text)
  )
}

/** Without names to look for, a table begins where rows of numbers follow each other. */
function isAboveData(below: readonly Filled[], separator: Separator, names: readonly string[]): boolean {
  const width = names.some(isNumeric) ? names.length : undefined
  // Campbell's loggers write a row of units and a row of methods below this name.
  const first = names[0] === 'TIMESTAMP' && below.length > UNIT_ROWS ? UNIT_ROWS : 0
  const rows = below.slice(first, first + 4).map(({ text }) => fieldsOf(text, separator) ?? [])
  const data = width === undefined && rows[0]?.every(isUnit) === true ? rows.slice(1) : rows.slice(0, 3)
  if (width === undefined && data.length === 0) return false
  // A sensor that is away leaves a row with a date and no number.
  const isRow = (row: string[]) => row.some(isNumeric) || (row.length === names.length && row.some(isDated))
  return data.every((row) => isRow(row) && (width === undefined || row.length === width))
}

/** °C, m/s, [kPa], -, or nothing */
const UNIT =
  /^[[(]?(?:|-|\w{0,4}[°%/²³^][\w°%/²³^·.-]*|[kmµcdhMG]?(?:m|s|g|l|V|A|W|J|N|K|C|F|Pa|Hz|bar|rad|ppm))[\])]?$/

function isUnit(cell: string): boolean {
  return UNIT.test(cell.trim())
}

/** How many of the rows below have no more fields than the header, and numbers where they should be. */
function score({ lines, wanted }: Search, { separator, names, values, from, line }: Header): number {
  const rows = lines.slice(from, from + SCORED_ROWS).map(({ text }) => fieldsOf(text, separator) ?? [])
  const fitting = rows.filter((fields) => {
    const cells = wanted.values === undefined ? fields : values.map((at) => fields[at] ?? '')
    return fields.slice(names.length).every((field) => field.trim() === '') && cells.some(isOneNumber)
  })
  // The number of columns breaks ties. Names may hold spaces, so these beat only a separator that finds one column.
  const columns = Math.min(names.length, separator === ' ' && line !== undefined ? 1.5 : 1000)
  return fitting.length + (wanted.values === undefined ? columns / 1001 : 0)
}

function isNumbered(name: string): boolean {
  return /^[1-9]\d*$/.test(name)
}

function isNumeric(cell: string): boolean {
  return /^\s*[+\-\u2212]?[.,]?\d[\d.,' \u00a0\u202f]*(?:e[+-]?\d+)?\s*$/i.test(cell)
}

/** A row that was split at the wrong separator, such as `0,10.5,3`, has only the characters of a number. */
function isOneNumber(cell: string): boolean {
  return isNumeric(cell) && !/[., ](?!\d{3}[., ])\d*[., ]/.test(cell.trim())
}

function plainName(name: string): string {
  return name.normalize('NFKC').trim().replaceAll(/\s+/g, ' ').toLowerCase()
}

function sameName(name: string, asked: string): boolean {
  return plainName(name) === plainName(asked)
}

/** Strips the unit from a name: `temp (°C)` becomes `temp`. */
function withoutUnit(name: string): string {
  return name.replace(/\s*[([][^)\]]*[)\]]$/, '')
}

/** @returns -1 for none. @throws CodedError E_INPUT_COLUMN when there are two */
export function columnOf(names: readonly string[], asked: string, line: number): number {
  const exact = [...names.keys()].filter((at) => names[at] === asked.trim())
  const alike = exact.length > 0 ? exact : [...names.keys()].filter((at) => sameName(names[at]!, asked))
  const same = alike.length > 0 ? alike : [...names.keys()].filter((at) => sameName(withoutUnit(names[at]!), asked))
  if (same.length > 1) {
    const at = same.map((column) => column + 1).join(' and ')
    throw new CodedError('E_INPUT_COLUMN', `line ${line}: "${asked.trim()}" is the name of columns ${at}`, {
      hint: 'name the column by its number',
    })
  }
  if (same.length === 1) return same[0]!
  return isNumbered(asked) && Number(asked) <= names.length ? Number(asked) - 1 : -1
}

function csvFormat({ lines, wanted, numbers }: Search, header: Header, isAll: boolean): Format | undefined {
  const { separator, names, line } = header
  const units = line === undefined ? 0 : unitRows(lines, header, numbers)
  const from = header.from + units
  if (lines[from] === undefined && !isAll) return undefined
  const sample = lines.slice(from, from + SCORED_ROWS).map(({ text }) => fieldsOf(text, separator) ?? [])
  const start = lines[from]?.line ?? Infinity
  const cells = new CsvCells(separator, names, numbers)
  // If no row fits the header, skipping bad rows would only hide the cause. A stream may have shown too few rows.
  const rows = lines.slice(from, from + SCORED_ROWS).filter(({ text }) => isFilled(text))
  if ((wanted.ahead ?? 0) > 0 && rows.length > 1) refuseIfAll(rows, (text) => cells.open(text))
  const time = timeColumnsOf({ names, rows: sample, values: header.values, line: start }, header.times, wanted)
  const numeric = numericColumns(names, sample, time, wanted)
  // Only their numbers tell columns of one name apart.
  const isTwice = (at: number): boolean => names.indexOf(names[at]!) !== names.lastIndexOf(names[at]!)
  const labels = names.map((name, at) => (wanted.findsTime && !wanted.values && isTwice(at) ? `${at + 1}` : name))
  if (wanted.values === undefined) for (const at of numeric) columnOf(labels, labels[at]!, line ?? 1)
  const values = wanted.values === undefined ? numeric : header.values
  numbers.learn(sample.flatMap((fields) => values.map((at) => fields[at] ?? '')))
  const text = [
    `CSV, ${names.length === 1 ? 'one column' : `${SEPARATOR_NAMES[separator]} between ${names.length} columns`}`,
    line === undefined ? 'no header' : `header in line ${line}`,
    ...(units === 0 ? [] : [`units in line ${lines[header.from]!.line}`]),
  ].join(', ')
  const [timeAt = 0] = time?.columns ?? []
  const beginsWithText =
    timeAt > 0 && !time!.columns.includes(0) && !values.includes(0) && !sample.some(([first = '']) => isNumeric(first))
  const isRow = (row: string): boolean => isMoment(fieldsOf(row, separator)?.[timeAt] ?? '')
  return {
    ...(wanted.keepsTimes && beginsWithText && separator !== ' ' && { isRow }),
    cells,
    names: labels,
    values,
    time,
    header: line === undefined ? undefined : lines[header.from - 1]!.text,
    from: start,
    text,
  }
}

/** @param named - the columns that were asked for as the time */
function timeColumnsOf(sample: Sample, named: readonly number[], wanted: Wanted): TimeColumns | undefined {
  if (named.length > 0) return namedTimeColumns(sample, named, (wanted.ahead ?? 0) > 0)
  return wanted.findsTime === true ? findTimeColumns(sample) : undefined
}

function numericColumns(
  names: readonly string[],
  rows: Sample['rows'],
  time: TimeColumns | undefined,
  wanted: Wanted,
): number[] {
  const others = [...names.keys()].filter((at) => time?.columns.includes(at) !== true)
  const numbersIn = (row: readonly string[]): number[] => others.filter((at) => isNumeric(row[at] ?? ''))
  // Comments and markers may come before the first sample.
  if (wanted.findsTime !== true) return numbersIn(rows.find((row) => numbersIn(row).length > 0) ?? [])
  // The index of pandas and the site of an export are no readings, even if they are numbers.
  const isLabel = (at: number): boolean =>
    /^(?:__index_level_\d+__|Unnamed: 0)$/.test(names[at]!) || (names[at] === 'site' && names.includes('value'))
  const numeric = others.filter((at) => !isLabel(at) && rows.some((row) => isNumeric(row[at] ?? '')))
  const measured = numeric.filter((at) => !COUNTER.test(names[at]!))
  const switches = others.filter((at) => wanted.keepsTimes && rows.some((row) => BOOLEAN.test(row[at] ?? '')))
  // A column that begins with missing values is rather the wanted one than a counter or a flag is.
  const empty = others.filter(
    (at) => wanted.keepsTimes && !isNumbered(names[at]!) && rows.length >= SCORED_ROWS && rows.every((row) => !row[at]),
  )
  return [measured, [...switches, ...empty]].find((columns) => columns.length > 0) ?? numeric
}

/** Rows of units below a header: no numbers, but words where the values should be. */
function unitRows(lines: readonly Filled[], header: Header, numbers: NumberReader): number {
  const { separator, names, values, times, from } = header
  const time = times[0] ?? -1
  const columns = values.length > 0 ? values : [...names.keys()]
  let count = 0
  while (count < UNIT_ROWS && from + count < lines.length) {
    const fields = fieldsOf(lines[from + count]!.text, separator) ?? []
    const isWords = columns.some((at) => /[\p{L}%°]/u.test(fields[at] ?? '') && !numbers.isMark(fields[at]!))
    const isDashes = fields.length > 1 && fields.every((field) => /^[\s-]*$/.test(field))
    const isUnits = isDashes || (time < 0 ? isWords : !/\d/.test(fields[time] ?? ''))
    if (fields.some(isNumeric) || fields.some(isDated) || !isUnits) return count
    count += 1
  }
  return count
}

function jsonFormat({ lines, wanted, numbers }: Search, from: number, isAll: boolean): Format | undefined {
  const { headerRows = HEADER_ROWS } = wanted
  const top = lines.slice(from, from + headerRows)
  // Many writers leave out a key whose value is missing, so an import looks further for the columns that it was given.
  for (const name of wanted.keepsTimes ? askedOf(wanted) : []) {
    const at = lines.findIndex(({ text }) => text.includes(`"${name}"`))
    if (at >= from + headerRows) top.push(lines[at]!)
  }
  const mayWait = wanted.keepsTimes && lines.reduce((sum, { text }) => sum + text.length, 0) < (wanted.ahead ?? 0)
  const objects = top.map(({ text }) => orUndefined(() => parseObject(text))).filter((row) => row !== undefined)
  const isEnough = isAll || (top.length >= headerRows && !mayWait)
  if (objects.length === 0 && isEnough && top[0] !== undefined) refuseIfAll(top, parseObject)
  if (objects.length === 0) return undefined
  const names = [...new Set(objects.flatMap((row) => Object.keys(row)))]
  const asked = askedOf(wanted)
  const found = asked.map((name) => columnOf(names, name, top[0]!.line))
  const missing = found.indexOf(-1)
  if (missing >= 0 && !isEnough) return undefined
  if (missing >= 0) throw noColumn(top[0]!.line, asked[missing]!, names)
  const rows = objects.map((row) => names.map((name) => (row[name] instanceof Object ? '{}' : String(row[name] ?? ''))))
  const named = found.slice(0, wanted.values?.length ?? 0)
  const time =
    timeColumnsOf({ names, rows, values: named, line: top[0]!.line }, found.slice(named.length), wanted) ??
    (names.includes('t') ? { columns: [names.indexOf('t')] } : undefined)
  const values = wanted.values === undefined ? numericColumns(names, rows, time, wanted) : named
  return { cells: new JsonCells(names, numbers), names, values, time, from: top[0]!.line, text: 'NDJSON' }
}

/** Throws the error of the first row if no row can be opened. */
function refuseIfAll(rows: readonly Filled[], open: (text: string) => unknown): void {
  let first: unknown
  for (const { line, text } of rows) {
    try {
      return void open(text)
    } catch (error) {
      first ??= placedAt(line, error)
    }
  }
  throw first
}

function missingColumn({ lines, separators, wanted }: Search): CodedError {
  if (wanted.values === undefined && wanted.time === undefined) {
    const hint = 'name the columns to read'
    return new CodedError(
      'E_INPUT_COLUMN',
      `lines ${lines[0]!.line} to ${lines.at(-1)!.line} hold no table of numbers`,
      { hint },
    )
  }
  const tables = separators.map((separator) => lines.map(({ text }) => fieldsOf(text, separator) ?? []))
  // Among equally wide tables, the one whose rows agree has the separator. Decimal commas do not split the header.
  const widths = tables.map((rows) => {
    const width = median(rows.map(({ length }) => length))
    return width + rows.filter(({ length }) => length === width).length / (rows.length + 1)
  })
  const rows = tables[widths.indexOf(Math.max(...widths))]!
  const at = Math.max(
    0,
    rows.findIndex((row) => row.length === median(rows.map(({ length }) => length))),
  )
  const names = rows[at]!.map((name) => name.trim())
  const asked = askedOf(wanted)
  const missing = asked.find((name) => orUndefined(() => columnOf(names, name, 0)) === -1) ?? asked[0] ?? ''
  if (!names.some(isNumeric)) return noColumn(lines[at]!.line, missing, names)
  return new CodedError(
    'E_INPUT_COLUMN',
    `line ${lines[at]!.line}: there is no column "${missing}", because the file has no header`,
    {
      hint: `name columns by their number, 1 to ${names.length}`,
    },
  )
}

export function noColumn(line: number, name: string, names: readonly string[]): CodedError {
  return new CodedError('E_INPUT_COLUMN', `line ${line}: there is no column "${name}"`, {
    hint: `the columns are: ${names.slice(0, 32).join(', ').slice(0, 512)}`,
  })
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1] ?? 0
}
