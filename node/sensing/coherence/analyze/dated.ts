import { CodedError } from '../../../../protocols/shared/errors.ts'
import { lineBytes, MAX_IMPORTED_CHARS, GIVE_RATE, FILE_AHEAD, TableReader, type TimeForm } from '../../inputs/index.ts'
import { RepeatedHour, UnsetClock } from './doubtful-times.ts'
import { namingFlags } from './flag-words.ts'
import type { AnalyzeOptions } from './options.ts'

/** Unix time in 1973. Smaller numbers count from the beginning of a recording. */
const LEAST_DATE_S = 1e8
const DATE_HINT = 'write times as 2026-01-31 12:00:00 or as Unix times, and name their column with --time-column'

export interface DatedOptions extends Pick<
  AnalyzeOptions,
  'column' | 'timeColumn' | 'zone' | 'where' | 'missing' | 'onBadSample'
> {
  readonly dates?: 'dmy' | 'mdy' | undefined
  /** The column `series` of an export names the series of each reading. */
  readonly takesSeries?: boolean
}

/**
 * Reads one column of a table whose rows have dates, for a caller that stores them. Unlike an analysis, it never moves,
 * spreads or invents a time, and it accepts the rows in any order.
 */
export class DatedReader {
  column = ''
  readonly warnings: string[] = []
  /** The lines or cells that could not be read and were skipped. */
  bad = 0
  /** The rows whose value is marked as missing. */
  missing = 0
  readonly #table: TableReader
  readonly #options: DatedOptions
  /** Each series has a clock of its own. */
  readonly #clocks = new Map<string | undefined, { hour: RepeatedHour; unset: UnsetClock }>()
  #refusal: CodedError | undefined

  /** @param take - gets each reading with its Unix time in seconds. An error that it throws gets the line's number. */
  constructor(options: DatedOptions, take: (time: number, value: number, series?: string) => void) {
    const { column, timeColumn, zone, where, missing, onBadSample, dates, takesSeries } = options
    const isDayFirst = dates && dates === 'dmy'
    const values = column === undefined ? undefined : [column]
    const arrival = (): never => {
      throw new CodedError('E_INPUT_TIME', 'no column holds the dates of the readings', { hint: DATE_HINT })
    }
    const how = { findsTime: true, keepsTimes: true, isRaw: true, ahead: FILE_AHEAD } as const
    this.#options = options
    const addClock = (series: string | undefined): { hour: RepeatedHour } => {
      const unset = new UnsetClock({
        take: (time, value) => take(time, value, series),
        refuse: (error, rows) => void (onBadSample === 'invalid' ? (this.bad += rows) : (this.#refusal ??= error)),
      })
      return this.#clocks.set(series, { hour: new RepeatedHour(unset), unset }).get(series)!
    }
    this.#table = new TableReader(
      { ...how, values, time: timeColumn, zone, where, missing, onBadSample, arrival, isDayFirst, takesSeries },
      {
        open: (names) => this.#open(names),
        row: (time, [value = NaN], second = time) => {
          if (time < LEAST_DATE_S) this.#checkDate(time)
          if (Number.isNaN(value)) this.missing += 1
          const { hour } = this.#clocks.get(this.#table.series) ?? addClock(this.#table.series)
          hour.add(time, second, value)
        },
        bad: () => void (this.bad += 1),
        warn: (text) => void this.warnings.push(withoutKeys(text)),
      },
    )
  }

  /** How the file is written, for people. */
  get form(): string {
    return this.#table.form
  }

  get timeForm(): TimeForm | undefined {
    return this.#table.times.form
  }

  /** Yields after each chunk of the file, so that the caller can pass the readings on. */
  async *read(file: AsyncIterable<Uint8Array>): AsyncGenerator<void> {
    try {
      for await (const lines of lineBytes(MAX_IMPORTED_CHARS)(file)) yield this.#table.take(lines)
      this.#table.end()
      for (const { hour, unset } of this.#clocks.values()) {
        hour.end()
        this.warnings.push(...unset.end())
      }
      if (this.#refusal !== undefined) throw this.#refusal
    } catch (error) {
      if (!(error instanceof CodedError)) throw error
      const hint = error.hint?.replace(GIVE_RATE, 'give --dates dmy or --dates mdy')
      namingFlags(new CodedError(error.code, error.message, { hint: hint && withoutKeys(hint) }))
    }
    const change = this.#table.times.clockChange
    if (change !== undefined && this.#options.zone === undefined)
      throw new CodedError('E_INPUT_TIME', `the times name no zone, and the clocks seem to change at ${change}`, {
        hint: 'give the zone, such as --zone Europe/Berlin or --zone UTC',
      })
    yield
  }

  #open(names: readonly string[]): void {
    if (names.length !== 1)
      throw new CodedError('E_INPUT_COLUMN', `the file has ${names.length} columns of numbers`, {
        hint: `name one with --column: ${(names.length > 0 ? names : this.#table.names).join(', ')}`,
      })
    this.column = names[0]!
  }

  #checkDate(time: number): void {
    if (!this.timeForm?.hasDates) throw new CodedError('E_INPUT_TIME', 'the time has no date', { hint: DATE_HINT })
    if (time < 0) throw new CodedError('E_INPUT_TIME', 'the time is before 1970', { hint: 'remove such rows' })
  }
}

/** The table's reader also serves nodes, and names their configuration keys in brackets. */
function withoutKeys(text: string): string {
  return text.replaceAll(/ \(signal\.\w+\)/g, '')
}
