import { CodedError } from '../../../../protocols/shared/errors.ts'
import { DateReader } from './dates.ts'
import { excerpt, type NumberReader } from './numbers.ts'
import { SKIP_BAD } from './remedies.ts'
import { WallClock } from './wall-clock.ts'
import { offsetOf, Zone } from '../../../base/host/time-zone.ts'

const [DAY_S, HOUR_S] = [86_400, 3600]
/** The years 1970 and 2100 as spreadsheet day numbers. */
const [SERIAL_1970, SERIAL_2100] = [25_569, 73_051]
/** This many numbers are unlikely to be whole seconds by chance. */
const SERIAL_ROWS = 8
/** So many rows show whether the newest comes first. */
const ORDER_ROWS = 200
const TAIL = /^\s*(?:([ap])\.?m\.?(?![a-z]))?\s*([a-z]*(?:[+-][\d:]+)?)(?: [a-z]{3,4})?$/i
/** Loggers name their zone in the header, as in `Date Time, GMT+01:00`. */
const HEADER_ZONE = /\b(?:GMT|UTC) ?([+-]\d\d?(?::?\d\d)?)/
/** Dates that look like numbers, with the text that says the same. Months and years need a column that is named so. */
const DIGIT_DATES = [
  { name: /^/, form: /^((?:19|20)\d\d)(0[1-9]|1[0-2])(0[1-9]|[12]\d|3[01])$/, text: '$1-$2-$3' },
  { name: /^/, form: /^([12]\d{3})(\d\d)(\d\d)[:_ -](\d\d)(\d\d)$/, text: '$1-$2-$3 $4:$5' },
  { name: /^/, form: /^([12]\d{3})(\d\d)(\d\d)[:_ -](\d\d)(\d\d)(\d\d)$/, text: '$1-$2-$3 $4:$5:$6' },
  // Unix times after 2030 look the same, but a few rows of them do not all end in an hour.
  { name: /^/, form: /^((?:19|20)\d\d)(0[1-9]|1[0-2])(0[1-9]|[12]\d|3[01])([01]\d|2[0-4])$/, text: '$1-$2-$3 $4:00' },
  { name: /date|month|period/i, form: /^([12]\d{3})\.?(0[1-9]|1[0-2])$/, text: '$1-$2' },
  { name: /date|month|period/i, form: /^(0[1-9]|1[0-2])\.([12]\d{3})$/, text: '$2-$1' },
  { name: /date|year|period/i, form: /^([12]\d{3})$/, text: '$1-01' },
]
/** 202601311200 and 20260131120000, which are not plausible as Unix milliseconds. */
const ALL_DIGITS = /^((?:19|20)\d{2})(0[1-9]|1[0-2])([0-2]\d|3[01])T?([01]\d|2[0-3])([0-5]\d)([0-5]\d)?(?=Z?$)/
/** Present-day Unix times are told apart by their length: seconds, milliseconds, microseconds, nanoseconds. */
const UNITS = [
  { from: 1e17, scale: 1e9, name: 'Unix nanoseconds' },
  { from: 1e14, scale: 1e6, name: 'Unix microseconds' },
  { from: 1e11, scale: 1e3, name: 'Unix milliseconds' },
  { from: -Infinity, scale: 1, name: 'seconds' },
] as const

/** A header may name the unit of elapsed times, as in `time (ms)` or `t_min`. */
const HEADER_UNITS = [
  { header: /[ _([]ms[)\]]?$/i, scale: 1e3, name: 'milliseconds' },
  { header: /[ _([][uµμ]s[)\]]?$/i, scale: 1e6, name: 'microseconds' },
  { header: /[ _([]min[)\]]?$/i, scale: 1 / 60, name: 'minutes' },
  { header: /[ _([]h[)\]]?$/i, scale: 1 / HOUR_S, name: 'hours' },
]

/** How a file writes its times. */
export interface TimeForm {
  /** The form in words. */
  readonly text: string
  readonly hasDates?: true
  readonly lacksZone?: true
}

const LOCAL_MOMENTS: TimeForm = { text: 'dates and times without a zone', hasDates: true, lacksZone: true }
const SERIAL_DAYS: TimeForm = { text: 'days of a spreadsheet' }
const MOMENTS: TimeForm = { text: 'dates and times', hasDates: true }

/** Reads times as one file writes them, each after the one before. Those without a zone count as UTC by default. */
export class TimeReader {
  /** It is undefined before the first time. */
  form: TimeForm | undefined
  readonly #numbers: NumberReader
  readonly #dates: DateReader
  readonly #zone: Zone | undefined
  #digitDate: (typeof DIGIT_DATES)[number] | undefined
  #scale: number | undefined
  /** numbers are days since 1900, as a spreadsheet counts them */
  #isSerial = false
  /** the date and the zone of the row before, with what they come to in seconds */
  #date = { text: '', seconds: 0 }
  #tail = { text: '', seconds: 0, half: '', isLocal: true }
  /** It is absent while times are only compared with their neighbours. */
  #wall: WallClock | undefined
  readonly #keepsTimes: boolean

  /**
   * @param keepsTimes - whether the times themselves are stored. An analysis needs only their steps.
   * @throws CodedError E_INVALID_INPUT for an unknown zone
   */
  constructor(numbers: NumberReader, zone?: string, isDayFirst?: boolean, keepsTimes = false) {
    this.#keepsTimes = keepsTimes
    this.#dates = new DateReader(isDayFirst)
    this.#numbers = numbers
    this.#zone = zone === undefined ? undefined : new Zone(zone)
  }

  /**
   * Looks ahead at times to detect their format. It must be called before `read`.
   *
   * @param isAll - whether the input ends with these cells
   * @returns whether it is known if the day or the month comes first, or makes no difference
   */
  learn(cells: readonly string[], name: string, isAll: boolean): boolean {
    const [, offset] = HEADER_ZONE.exec(name) ?? []
    this.#wall = new WallClock(this.#zone ?? (offset === undefined ? undefined : new Zone(offset)), this.#keepsTimes)
    const first = cells
      .slice(0, ORDER_ROWS)
      .map((cell) => cell.trim())
      .filter((cell) => /^\d/.test(cell))
    const fits = (form: RegExp): boolean => first.length > 1 && first.every((cell) => form.test(cell))
    this.#digitDate = DIGIT_DATES.find((one) => one.name.test(name) && fits(one.form))
    this.#isSerial = isSerial(cells) || (/^(?:date|month)$/i.test(name) && fits(/^[34]\d{4}(?:[.,]\d+)?$/))
    return this.#dates.learn(cells, isAll)
  }

  /** Tells by the first times of a file whether its newest row comes first. */
  isDescending(cells: readonly string[]): boolean {
    const [wall, form, scale] = [this.#wall, this.form, this.#scale]
    this.#wall = undefined
    const times = cells.slice(0, ORDER_ROWS).flatMap((cell) => {
      try {
        return this.read(cell, '')
      } catch {
        return []
      }
    })
    this.#wall = wall
    this.form = form
    this.#scale = scale
    const steps = (sign: number): number => times.filter((time, k) => sign * (time - times[k - 1]!) > 0).length
    return steps(-1) > Math.max(1, 2 * steps(1))
  }

  /** The local time of a change of the clocks that was inferred. */
  get clockChange(): string | undefined {
    const wall = this.#wall?.changedAt
    return wall === undefined ? undefined : new Date(wall * 1000).toISOString().slice(0, 16).replace('T', ' ')
  }

  /** What people should know if a change of the clocks was inferred. */
  get warnings(): string[] {
    const moment = this.clockChange
    if (moment === undefined) return []
    return [
      `the clocks seem to change for daylight saving time at ${moment}, so later times were moved by an hour; ` +
        'give --zone (signal.zone) for exact times',
    ]
  }

  /**
   * @param name - the column's name, for the message
   * @returns seconds
   * @throws CodedError E_INPUT_NUMBER, E_INPUT_TIME, without line number
   */
  read(cell: string, name: string): number {
    if (this.#wall !== undefined) this.#wall.second = undefined
    const digitDate = this.#digitDate
    const text = digitDate === undefined ? cell.trim() : cell.trim().replace(digitDate.form, digitDate.text)
    const colon = text.indexOf(':')
    if (colon > 0) return this.#calendar(text, colon, name)
    const digits = ALL_DIGITS.exec(text)
    if (digits !== null) {
      const [whole, year, month, day, hour, minute, second = '00'] = digits
      return this.read(`${year}-${month}-${day}T${hour}:${minute}:${second}${text.slice(whole.length)}`, name)
    }
    const date = /^\d+(?:[.,]\d*)?$/.test(text) ? undefined : this.#dates.read(text)
    if (date === undefined) return this.#number(text, name)
    this.form ??= { text: 'dates', hasDates: true }
    return this.#local(date)
  }

  /** Places a date without a time of day, or a spreadsheet's day number, in the zone that was named. */
  #local(wall: number): number {
    return this.#keepsTimes && this.#wall?.hasZone === true ? this.#wall.next(wall, true) : wall
  }

  /** The later meaning of the time that was read last, if that was a local time. */
  get second(): number | undefined {
    return this.#wall?.second
  }

  /** The divisor that converts this file's numbers to seconds; undefined if the file has dates. */
  get scale(): number | undefined {
    return this.#scale
  }

  #number(text: string, name: string): number {
    if (/[^\d.,+e-]|\d-/i.test(text)) throw unreadable(text, name)
    const value = this.#numbers.read(text, name)
    if (Number.isNaN(value)) throw new CodedError('E_INPUT_NUMBER', `${name} is empty`)
    if (this.#isSerial) {
      this.form = SERIAL_DAYS
      return this.#local(Math.round((value - SERIAL_1970) * DAY_S * 1000) / 1000)
    }
    if (this.#scale === undefined) {
      const { scale, name: form } =
        (value < 1e9 ? HEADER_UNITS.find(({ header }) => header.test(name)) : undefined) ??
        UNITS.find(({ from }) => value >= from)!
      this.#scale = scale
      this.form = { text: form }
    }
    return value / this.#scale
  }

  #calendar(text: string, colon: number, name: string): number {
    const hourAt = isDigit(text, colon - 2) ? colon - 2 : colon - 1
    const hasSeconds = text[colon + 3] === ':'
    const end = hasSeconds ? fractionEnd(text, colon + 6) : colon + 3
    const date = text.slice(0, hourAt)
    const tail = text.slice(end)
    const seconds = hasSeconds ? Number(text.slice(colon + 4, end).replace(',', '.')) : 0
    const minutes = Number(text.slice(colon + 1, colon + 3))
    const hours = this.#hours(Number(text.slice(hourAt, colon)), tail)
    const days = this.#days(date)
    if (days === undefined || !(hours <= 24 && minutes < 60 && seconds < 61)) throw unreadable(text, name)
    this.form ??= date === '' ? { text: 'times of day' } : this.#tail.isLocal ? LOCAL_MOMENTS : MOMENTS
    const time = days + hours * HOUR_S + minutes * 60 + seconds
    if (!this.#tail.isLocal) return time - this.#tail.seconds
    return this.#wall?.next(time, date !== '') ?? time
  }

  #hours(hours: number, text: string): number {
    if (this.#tail.text !== text) {
      const [matched, half = '', zone = ''] = TAIL.exec(text) ?? []
      const offset = offsetOf(zone)
      // An abbreviation with several meanings is left to the zone that was given.
      if (matched === undefined || (zone !== '' && offset === undefined && this.#zone === undefined)) return NaN
      this.#tail = { text, seconds: offset ?? 0, half: half.toLowerCase(), isLocal: offset === undefined }
    }
    const { half } = this.#tail
    return half === '' ? hours : (hours % 12) + (half === 'p' ? 12 : 0)
  }

  #days(text: string): number | undefined {
    if (this.#date.text !== text) {
      const seconds = this.#dates.read(text.replace(/(?: at)?[T\s,_]+$/, '').trimStart())
      if (seconds === undefined) return undefined
      this.#date = { text, seconds }
    }
    return this.#date.seconds
  }
}

/** Whether the numbers are spreadsheet dates: present-day day numbers whose fractions amount to whole seconds. */
function isSerial(cells: readonly string[]): boolean {
  const days = cells.slice(0, SERIAL_ROWS).map((cell) => Number(cell.replace(',', '.')))
  const isWhole = (day: number) => Math.abs(day * DAY_S - Math.round(day * DAY_S)) < 0.05
  const isFine = cells.slice(0, SERIAL_ROWS).some((cell) => /[.,]\d{4}/.test(cell))
  return (
    isFine && days.length === SERIAL_ROWS && days.every((day) => day > SERIAL_1970 && day < SERIAL_2100 && isWhole(day))
  )
}

function isDigit(text: string, at: number): boolean {
  const code = text.charCodeAt(at)
  return code >= 48 && code < 58
}

/** Where the seconds end, with their fraction. */
function fractionEnd(text: string, from: number): number {
  if (text[from] !== '.' && text[from] !== ',') return from
  let at = from + 1
  while (isDigit(text, at)) at += 1
  return at
}

function unreadable(text: string, name: string): CodedError {
  const hint = /:\d\d ?[A-Z]{3,4}$/.test(text)
    ? 'give the time zone with --zone (signal.zone), such as America/Chicago'
    : `write times as 2026-01-31 12:00 and months as 2026-01, or ${SKIP_BAD} to skip the line`
  return new CodedError('E_INPUT_NUMBER', `${name} is not a time: ${excerpt(text)}`, { hint })
}
