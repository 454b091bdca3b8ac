import { CodedError } from '../../../../protocols/shared/errors.ts'
import { type Candidate, CLOCK, findParts, isPartName, MONTH, type TimeColumns } from './date-parts.ts'
import { excerpt } from './numbers.ts'

/** The first rows of a table. */
export interface Sample {
  readonly names: readonly string[]
  readonly rows: readonly (readonly string[])[]
  /** The columns that were asked for as values. */
  readonly values: readonly number[]
  /** The line of the first row. */
  readonly line: number
}

/** This matches more than can be parsed, so that a file with unsupported dates is refused and not read as undated. */
const DATED = new RegExp(
  [
    String.raw`^(?:\p{L}+[., ]+)?\d{1,4}([-/.])\d{1,2}\1\d{2,4}(?![\d.])`,
    String.raw`^[12]\d{3}(?:[-/]|[- ]?[MQW])\d{1,2}(?!\d)`,
    String.raw`^(?:\d{1,2}[-/]|Q\d[-/ ]?)[12]\d{3}$`,
    String.raw`^(?:\p{L}+[., ]+)?\d{1,2}[-/. ]+\p{L}{3,}[-/., ]+[12]\d{3}`,
    String.raw`^(?:\p{L}+[., ]+)?(?:${MONTH}[-/. ]+\d{1,4}\b|\d{1,4}[-/. ]+${MONTH}\b)`,
    String.raw`^[12]\d{7}[T:_ -]\d{4}`,
  ].join('|'),
  'iu',
)
/** Loggers also write 9:30 as 0930, 093000 or 09.30.00. */
const BARE_CLOCK = /^(?:[01]\d|2[0-4])(?:[0-5]\d){1,2}$|^(?:[01]?\d|2[0-4])(?:\.[0-5]\d){2}$/
const DIGIT_DAY = /^(?:19|20)\d\d(?:0[1-9]|1[0-2])(?:0[1-9]|[12]\d|3[01])$/
const DIGIT_MONTH = /^(?:[12]\d{3}\.?\d\d|\d\d\.[12]\d{3})$/
/** The years 2001 to 2033, in seconds, milliseconds, microseconds or nanoseconds. */
const UNIX_TIME = /^1\d{9}(?:\d{3}){0,3}(?:\.\d+)?$/
/** Under these names, any number is a time. */
const PLAIN_NAME =
  /^(?:(?:date)?time(?:stamp)?(?:utc|gmt|local)?|date|ts|t|(?:time|t|elapsed(?:time)?)(?:[mu]?s|sec|seconds|min|h))$/
/** Under these names, a large number is a Unix time or a date. */
const LIKELY_NAME = /time|date|stamp|epoch|unix|utc|zeit|datum|yymmdd|^ts|^day$|^(?:created|updated|last|recorded)/
/** pandas gives its index these names. */
const INDEX_NAME = /^index(?:level\d)?$/
const CLOCK_NAME = /time|zeit|hour|heure|hora|ora$|tijd|tid$|clock|utc|^\d+$/
/** If several columns hold dates, the first name in this list decides which is the time of the reading. */
const PREFERRED = [
  PLAIN_NAME,
  INDEX_NAME,
  /^lastchanged$/,
  /^createdat$/,
  /^lastupdated$/,
  /^(?:start|from)/,
  /^(?:date)?time|^date/,
]

/** Whether a cell looks like a date or a month, with or without a time of day. */
export function isDated(cell: string): boolean {
  return DATED.test(cell.trim())
}

/** Whether a column counts days, weeks, months or years, to judge by its name. */
export function isCalendarName(name: string): boolean {
  return /^(?:date|day|week|month|quarter|year|yy|yyyy|doy)$/.test(keyOf(name))
}

/** Whether a column tells when a row was taken, to judge by its name. Such a column has a perfect rhythm of no interest. */
export function isTimeName(name: string): boolean {
  return isPartName(keyOf(name)) || /^(?:weekday|dayofweek|dow|wday|season)$/.test(keyOf(name))
}

/**
 * Finds the times of a table by what its cells hold, and only then by the names of its columns.
 *
 * @returns undefined if the table has no times
 * @throws CodedError E_INPUT_COLUMN if several columns could hold them
 */
export function findTimeColumns(sample: Sample): TimeColumns | undefined {
  const dated = columnsWhere(sample, isDated)
  const named = (name: RegExp) => (column: number) => name.test(keyOf(sample.names[column]!))
  const unix = columnsWhere(sample, (cell) => UNIX_TIME.test(cell)).filter(
    (at) => named(PLAIN_NAME)(at) || named(INDEX_NAME)(at),
  )
  if (dated.length > 0) return completed(sample, chosenOf(sample, [...dated, ...unix]), true)
  const clocks = columnsWhere(sample, (cell) => CLOCK.test(cell))
  const column =
    unix[0] ??
    columnsWhere(sample, (cell) => Number(cell) >= 1e7).find(named(LIKELY_NAME)) ??
    columnsWhere(sample, (cell) => /\d/.test(cell)).find(named(PLAIN_NAME)) ??
    columnsWhere(sample, (cell) => DIGIT_MONTH.test(cell)).find(named(/month|period/)) ??
    columnsWhere(sample, (cell) => DIGIT_DAY.test(cell)).find((at) => new Set(cellsOf(sample, at)).size > 1) ??
    clocks.find(named(CLOCK_NAME)) ??
    clocks[0] ??
    (beginsWithUnixTimes(sample) ? 0 : undefined)
  return partsOf(sample) ?? (column === undefined ? undefined : completed(sample, column, true))
}

/** Reads the columns that were named as the time, by the same rules by which they would have been found. */
export function namedTimeColumns(sample: Sample, named: readonly number[], addsDate: boolean): TimeColumns {
  const [first = 0, second] = named
  if (second === undefined) return completed(sample, first, addsDate)
  const only = { ...sample, values: [...sample.names.keys()].filter((at) => !named.includes(at)) }
  const found = [partsOf(only), completed(only, first, true)].find((time) => time?.columns.length === named.length)
  if (found !== undefined) return found
  if (named.length === 2 && !cellsOf(sample, first).some((cell) => /^\d{4}$/.test(cell)))
    return dateAndTime(first, second)
  // Names that say nothing are taken in the usual order.
  const keys = ['year', 'month', 'day', 'hour', 'minute', 'second']
  const parts = findParts(named.map((at, k) => ({ ...candidateOf(sample, at), key: keys[k] ?? '' })))
  if (parts?.columns.length === named.length) return parts
  throw new CodedError('E_INPUT_COLUMN', `line ${sample.line}: the columns that were named as the time hold no date`, {
    hint: 'name a date and a time of day, or the year, month, day, hour, minute and second in this order',
  })
}

/**
 * Adds the time of day to a column of dates, or the date to a column of times of day.
 *
 * @param addsDate - false for a live stream, whose times of day are fitted to their arrivals
 */
function completed(sample: Sample, column: number, addsDate: boolean): TimeColumns {
  const key = (at: number): string => keyOf(sample.names[at]!)
  const parts = partsOf(sample)
  if (parts?.columns.includes(column) === true && addsDate) return parts
  const isDay = (cell: string): boolean => (isDated(cell) && !/:|\dT\d/.test(cell)) || DIGIT_DAY.test(cell)
  const [days, clocks] = [columnsWhere(sample, isDay), columnsWhere(sample, (cell) => CLOCK.test(cell))]
  const nearest = (columns: number[]) => columns.toSorted((a, b) => Math.abs(a - column) - Math.abs(b - column))[0]
  if (clocks.includes(column) && days.length > 0 && addsDate) return dateAndTime(nearest(days)!, column)
  if (!days.includes(column)) return { columns: [column] }
  // In a table with one row a day, a time of day may be a value, such as the sunrise.
  const repeats = new Set(cellsOf(sample, column)).size < sample.rows.length
  const clock = nearest(clocks.filter((at) => CLOCK_NAME.test(key(at)))) ?? (repeats ? nearest(clocks) : undefined)
  if (clock !== undefined) return dateAndTime(column, clock)
  const withHour = partsOf(sample, column)!
  return (
    (repeats ? withBareClock(sample, column) : undefined) ??
    (withHour.columns.length > 1 ? withHour : { columns: [column] })
  )
}

/** Adds a column of times of day without colons. */
function withBareClock(sample: Sample, date: number): TimeColumns | undefined {
  const time = sample.names.findIndex((name) =>
    /^(?:time|uhrzeit|zeit|hhmm(?:ss)?)(?:utc|gmt|local)?$/.test(keyOf(name)),
  )
  const cells = time < 0 || time === date || sample.values.includes(time) ? [] : cellsOf(sample, time)
  // Seconds since midnight could pass for such times, but they have no leading zero.
  if (!cells.every((cell) => BARE_CLOCK.test(cell)) || !cells.some((cell) => /^0|\./.test(cell))) return undefined
  const clock = (cell: string): string => cell.replaceAll('.', ':').replace(/\d\d(?=\d)/g, '$&:')
  return { columns: [date, time], join: ([day, cell = '']) => `${day} ${clock(cell)}` }
}

function dateAndTime(date: number, time: number): TimeColumns {
  return { columns: [date, time], join: ([day, clock = '']) => `${day} ${clockText(clock)}` }
}

function clockText(cell: string): string {
  return /^\d\d?$/.test(cell) ? `${cell}:00` : cell
}

function partsOf(sample: Sample, date?: number): TimeColumns | undefined {
  const candidates = columnsWhere(sample, () => true).map((at) => candidateOf(sample, at))
  return findParts(candidates, date === undefined ? undefined : candidateOf(sample, date))
}

function candidateOf(sample: Sample, at: number): Candidate {
  // A unit or a form may follow the name, as in `Hour (0-23)`.
  return { at, key: keyOf(sample.names[at]!.replace(/(?<=.)[([].*/, '')), cells: cellsOf(sample, at) }
}

/** Whether the first column holds Unix times in order, with numbers beside them. */
function beginsWithUnixTimes(sample: Sample): boolean {
  const times = cellsOf(sample, 0).map(Number)
  const directions = new Set(times.slice(1).map((time, k) => Math.sign(time - times[k]!)))
  const hasValues = sample.rows.some((row) => row.slice(1).some((cell) => /^\s*-?\d/.test(cell)))
  const isOrdered = directions.has(1) !== directions.has(-1)
  return hasValues && isOrdered && columnsWhere(sample, (cell) => UNIX_TIME.test(cell)).includes(0)
}

function chosenOf(sample: Sample, dated: number[]): number {
  // InfluxDB repeats the bounds of its query in each row.
  const changing = dated.filter((at) => new Set(cellsOf(sample, at)).size > 1)
  const named = (columns: number[], name: RegExp) => columns.find((at) => name.test(keyOf(sample.names[at]!)))
  // The first rows of many series can share one time.
  const candidates = changing.length > 0 ? [...new Set([...changing, named(dated, /^time$/) ?? changing[0]!])] : dated
  const preferred = PREFERRED.map((name) => named(candidates, name)).find((at) => at !== undefined)
  if (preferred !== undefined || candidates.length === 1) return preferred ?? candidates[0]!
  const shown = candidates
    .slice(0, 4)
    .map((at) => `${excerpt(sample.names[at]!)} (${excerpt(cellsOf(sample, at)[0]!)})`)
  throw new CodedError('E_INPUT_COLUMN', `line ${sample.line}: several columns hold dates: ${shown.join(', ')}`, {
    hint: 'name one with --time-column',
  })
}

/** The columns, other than those of the values, in which most of the filled cells pass a test. */
function columnsWhere(sample: Sample, test: (cell: string) => boolean): number[] {
  return [...sample.names.keys()].filter((at) => {
    const cells = cellsOf(sample, at)
    return !sample.values.includes(at) && 2 * cells.filter(test).length > cells.length
  })
}

function cellsOf({ rows }: Sample, column: number): string[] {
  return rows.map((row) => row[column]?.trim() ?? '').filter((cell) => cell !== '')
}

function keyOf(name: string): string {
  return name.toLowerCase().replaceAll(/[^\p{L}\d]/gu, '')
}
