// Reads a time that is spread over columns, such as Year, Month, Day and Hour.

/** A column that may hold a part of the time. */
export interface Candidate {
  readonly at: number
  /** The name in lower case, with only its letters and digits. */
  readonly key: string
  /** Its filled cells in the first rows. */
  readonly cells: readonly string[]
}

/** The columns that together hold the time of a row. */
export interface TimeColumns {
  readonly columns: readonly number[]
  /** Makes one text of their cells, for the reader of times. Without it, the one cell is that text. */
  readonly join?: (cells: readonly string[]) => string
}

export const MONTH = '(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*'
export const CLOCK = /^\d{1,2}:\d\d(?::\d\d(?:[.,]\d+)?)?\s*(?:[a-z.]{1,4}|[+-][\d:]+)?$/i
const DAY_MS = 86_400_000

/** Each part has its usual names, and a form that its cells must have. */
const PARTS = {
  year: part('year|yr|yy|yyyy|y|jahr|ann[ée]e|a[ñn]o|anno|jaar|år', String.raw`[12]\d{3}|\d\d?`),
  month: part('month|mo|mon|mm|mn|mth|mnth|m|monat|mois|m[eê]s|mese|maand', String.raw`0?\d|1[0-2]|${MONTH}\.?`),
  day: part('day|dy|dd|da|d|dom|mday|dayofmonth|date|tag|jour|d[ií]a|giorno|dag', String.raw`[0-2]?\d|3[01]`),
  dayOfYear: part('doy|yday|jday|dayofyear|julianday', String.raw`[0-3]?\d?\d`),
  week: part('week|wk|ww|isoweek|weekofyear|woche|kw', String.raw`W?[0-5]?\d`),
  quarter: part('quarter|qtr|q|quartal', 'Q?[1-4]'),
  hour: part(
    'hour|hr|hh|h|hourofday|hhmm|hrmn|time|stunde|heure|hora|ora|uur',
    String.raw`[0-2]?\d(?:\.\d+)?|[0-2]?\d?[0-5]\d`,
  ),
  minute: part('minute|min|mm|mn|mi|m|minuto|minuut', String.raw`[0-5]?\d`),
  second: part('second|sec|ss|s|sekunde|seconde|segundo', String.raw`[0-6]?\d(?:[.,]\d+)?`),
}
type Part = keyof typeof PARTS
/** These names are also those of measurements, such as a height, a minimum or the hours of sunshine. */
const DOUBTFUL = /^(?:.|min|time|(?:month|day|week|hour|hr|minute|min|second|sec)s)$/

function part(names: string, cells: string): { name: RegExp; cell: RegExp } {
  return {
    name: new RegExp(`^(?:obs|date|utc|local)?(?:${names})(?:(?<=..)s)?(?:utc|gmt|lst|local|num|number)?$`),
    // pandas writes whole numbers as 2026.0 once a column has a gap.
    cell: new RegExp(String.raw`^(?:${cells})(?:\.0+)?$`, 'i'),
  }
}

/** Whether a column is named like a part of a time. One letter alone says too little. */
export function isPartName(key: string): boolean {
  return key.length > 1 && !/^(?:min|mm)$/.test(key) && Object.values(PARTS).some(({ name }) => name.test(key))
}

/**
 * Finds the parts of a time by the names of their columns, in any order and as far as the table has them.
 *
 * @param date - a column of whole dates, to which only the time of day is added
 */
export function findParts(candidates: readonly Candidate[], date?: Candidate): TimeColumns | undefined {
  const found = new Map<Part | 'date' | 'clock', Candidate>(date && [['date', date]])
  const free = (): Candidate[] => candidates.filter((one) => ![...found.values()].some(({ at }) => at === one.at))
  const repeats = (): boolean => {
    const rows = [...found.values()][0]!.cells.map((_, k) => [...found.values()].map(({ cells }) => cells[k]).join())
    return new Set(rows).size < rows.length
  }
  // MM is the month, and a second column of that name is the minute.
  const take = (kind: Part): boolean => {
    const { name, cell } = PARTS[kind]
    const isPlausible = ({ key, cells }: Candidate): boolean => {
      if (kind === 'year' || !DOUBTFUL.test(key)) return true
      if (kind === 'minute' || kind === 'second') return repeats() || new Set(cells).size === 1
      return date === undefined && repeats()
    }
    const column = free().find((one) => name.test(one.key) && mostly(one, cell) && isPlausible(one))
    return column !== undefined && found.set(kind, column).has(kind)
  }
  if (date === undefined && !take('year')) return undefined
  const hasDay = date !== undefined || (take('month') && take('day')) || take('dayOfYear')
  if (!hasDay) {
    // A year that repeats is only a part of the time.
    const isWhole = found.has('month') || take('week') || take('quarter') || !repeats()
    const year = found.get('year')!
    if (!isWhole || !mostly(year, /^\d{4}/) || (found.size === 1 && year.key === 'y')) return undefined
  }
  const clock = hasDay && date === undefined ? free().find((one) => mostly(one, CLOCK)) : undefined
  if (clock !== undefined) found.set('clock', clock)
  else if (hasDay && take('hour') && take('minute')) take('second')
  // 930 stands for 9:30.
  const hasMinutes = found.get('hour')?.cells.some((cell) => /^\d{3}/.test(cell) || Number(cell) > 24) === true
  const kinds = [...found.keys()]
  const join = (cells: readonly string[]): string => {
    const row: Row = {}
    for (const [k, kind] of kinds.entries()) row[kind] = cells[k]!.replace(/^[QW]|^(\d+)\.0+$/i, '$1')
    return `${row.date ?? formatDate(row)} ${row.clock ?? formatClock(row, hasMinutes)}`
  }
  return { columns: [...found.values()].map(({ at }) => at), join }
}

function mostly({ cells }: Candidate, form: RegExp): boolean {
  return 2 * cells.filter((cell) => form.test(cell)).length > cells.length
}

type Row = Partial<Record<Part | 'date' | 'clock', string>>

function formatDate({ year: digits = '', month = '1', day = '1', dayOfYear, week, quarter }: Row): string {
  // A year of two digits lies between 1969 and 2068, as in POSIX.
  const year = /^\d\d?$/.test(digits) ? Number(digits) + (Number(digits) < 69 ? 2000 : 1900) : digits
  if (quarter !== undefined) return `${year}-Q${quarter}`
  const count = dayOfYear ?? week
  if (count === undefined) return `${year}-${month.replace('.', '')}-${day}`
  const first = Date.UTC(Number(year), 0, 1)
  // The first week of ISO 8601 begins on the Monday that is nearest to 1 January.
  const days = week === undefined ? Number(count) - 1 : 7 * Number(count) - 4 - ((new Date(first).getUTCDay() + 2) % 7)
  const isValid = digits !== '' && count !== '' && days < 366 && Number(count) >= (week === undefined ? 1 : 0)
  return (isValid && new Date(first + days * DAY_MS).toJSON()?.slice(0, 10)) || `${year}, ${count}`
}

function formatClock({ hour, minute, second }: Row, hasMinutes: boolean): string {
  if (hour === undefined) return ''
  if (hasMinutes) return hour.padStart(hour === '' ? 0 : 4, '0').replace(/\d\d$/, ':$&')
  const pad = (cell = '00'): string => cell.replace(/^\d(?!\d)/, '0$&') || '?'
  // Half past one may be written as 1.5.
  const minutes = minute ?? String(Math.round(60 * (Number(hour) % 1)))
  return `${hour.replace(/\.\d+$/, '')}:${pad(minutes)}:${pad(second)}`
}
