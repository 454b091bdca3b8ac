import { CodedError } from '../../../../protocols/shared/errors.ts'
import { excerpt } from './numbers.ts'
import { GIVE_RATE } from './remedies.ts'

const MONTHS = 'January February March April May June July August September October November December'.split(' ')
const WEEKDAY = /^(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*[., ]+/i
const YEAR_FIRST = /^(\d{4})(?:[-/.](\d{1,2})[-/.](\d{1,2})|(\d\d)(\d\d))$/
const YEAR_LAST = /^(\d{1,2})([-/.])(\d{1,2})\2(\d{4}|\d{2})$/
/** The date forms that are unambiguous. */
const CLEAR = [
  /^(?<day>\d{1,2})[-/. ]+(?<month>[a-z]{3,})[-/., ]+(?<year>\d{4}|\d\d)$/i,
  /^(?<month>[a-z]{3,})[-/. ]+(?<day>\d{1,2})[-/, ]+(?<year>\d{4})$/i,
  /^(?<year>\d{4})[-/ ](?<month>[a-z]{3,})(?:[-/ ](?<day>\d{1,2}))?$/i,
  /^(?<year>\d{4})[-/ ]?[-/M](?<month>\d{1,2})$/,
  /^(?<month>\d{1,2}|[a-z]{3,}\.?)[-/ ](?<year>\d{4})$/i,
  /^(?<year>\d{4})[-/ ]?Q(?<quarter>[1-4])$/i,
  /^Q(?<quarter>[1-4])[-/ ]?(?<year>\d{4})$/i,
]
/** Spreadsheets write January 2015 as Jan-15, which could also be 15 January. */
const SHORT_MONTH = /^(?<month>[a-z]{3,})[- ](?<year>\d\d)$/i

/** Reads dates, months and quarters as one file writes them. */
export class DateReader {
  #isDayFirst: boolean | undefined
  #forms = CLEAR
  readonly #isGiven: boolean

  /** @param isDayFirst - the order of day and month, if the user has given it */
  constructor(isDayFirst?: boolean) {
    this.#isDayFirst = isDayFirst
    this.#isGiven = isDayFirst !== undefined
  }

  /**
   * Looks ahead at dates to find out whether the day or the month comes first.
   *
   * @param isAll - whether the input ends here; the order then does not matter for times within one day
   * @returns whether it is known, or makes no difference
   */
  learn(cells: readonly string[], isAll: boolean): boolean {
    const months = cells.slice(0, 3).map((cell) => SHORT_MONTH.exec(cell.trim())?.[1])
    if (new Set(months).size === 3) this.#forms = [...CLEAR, SHORT_MONTH]
    if (this.#isGiven) return true
    const dates = cells.map((cell) => YEAR_LAST.exec(dateIn(cell))).filter((date) => date !== null)
    const days = new Set(dates.map(([text]) => text))
    const numbers = (at: number) => dates.map((date) => Number(date[at]))
    const kinds = (at: number) => new Set(numbers(at)).size
    if (dates.some(([, , mark]) => mark === '.') || numbers(1).some((day) => day > 12)) this.#isDayFirst = true
    else if (numbers(3).some((day) => day > 12)) this.#isDayFirst = false
    // Several rows of one day, and then the next: a step of a month between them makes no sense.
    else if (days.size > 1 && days.size < dates.length && kinds(4) < 3) this.#isDayFirst = isNextDay([...days])
    // A series of months keeps its day from year to year.
    else if (kinds(4) > 1 && (kinds(1) === 1) !== (kinds(3) === 1)) this.#isDayFirst = kinds(1) === 1
    else if (days.size === 0 || isAll) this.#isDayFirst = days.size === 1 ? true : undefined
    return this.#isDayFirst !== undefined || days.size === 0
  }

  /**
   * @returns the Unix time at which the day, month or quarter begins in UTC; undefined if the text is not a date
   * @throws CodedError E_INPUT_TIME if the day and the month cannot be told apart
   */
  read(cell: string): number | undefined {
    const text = cell.replace(WEEKDAY, '')
    const iso = YEAR_FIRST.exec(text)
    if (iso !== null) return dateSeconds(iso[1]!, Number(iso[2] ?? iso[4]), Number(iso[3] ?? iso[5]))
    for (const form of this.#forms) {
      const { year, month = '', quarter, day = 1 } = form.exec(text)?.groups ?? {}
      if (year !== undefined) return dateSeconds(year, quarter ? 3 * Number(quarter) - 2 : monthOf(month), Number(day))
    }
    const [, first, mark, second, year = ''] = YEAR_LAST.exec(text) ?? []
    if (first === undefined) return undefined
    this.#isDayFirst ??= mark === '.' || Number(first) > 12 ? true : Number(second) > 12 ? false : undefined
    if (this.#isDayFirst === undefined && first !== second) throw eitherWay(text, Number(first), Number(second))
    const [day, month] = this.#isDayFirst === false ? [second, first] : [first, second]
    return dateSeconds(year, Number(month), Number(day))
  }
}

function monthOf(text: string): number {
  const start = text.slice(0, 3).toLowerCase()
  return Number(text) || MONTHS.findIndex((name) => name.toLowerCase().startsWith(start)) + 1
}

/** A year of two digits lies between 1969 and 2068, as in POSIX. */
function dateSeconds(year: string, month: number, day: number): number | undefined {
  const century = year.length > 2 ? 0 : Number(year) < 69 ? 2000 : 1900
  const date = new Date(Date.UTC(century + Number(year), month - 1, day))
  return date.getUTCMonth() === month - 1 && date.getUTCDate() === day ? date.getTime() / 1000 : undefined
}

/** The part of a cell before its time. */
function dateIn(cell: string): string {
  return cell
    .trim()
    .replace(WEEKDAY, '')
    .replace(/[T\s,]+\d{1,2}:.*$/, '')
}

/** Whether days are neighbours when the day comes first, and not when the month does; undefined when neither. */
function isNextDay(days: readonly string[]): boolean | undefined {
  const numbers = days.map((day) => day.split(/[-/]/).map(Number))
  const pairs = numbers.slice(1).map((day, at) => [numbers[at]!, day] as const)
  const follows = (day: number, month: number) =>
    pairs.some(([a, b]) => a[month] === b[month] && Math.abs(b[day]! - a[day]!) === 1)
  const isDay = follows(0, 1)
  return isDay === follows(1, 0) ? undefined : isDay
}

function eitherWay(text: string, first: number, second: number): CodedError {
  const message = `${excerpt(text)} can be ${first} ${MONTHS[second - 1]} or ${second} ${MONTHS[first - 1]}`
  return new CodedError('E_INPUT_TIME', message, {
    hint: `write dates as 2026-01-31, or ${GIVE_RATE}`,
  })
}
