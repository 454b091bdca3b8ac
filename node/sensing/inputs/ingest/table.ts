import { isUtf8 } from 'node:buffer'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { SAVE_AS_UTF8 } from '../../../base/text/decode.ts'
import { CR, LF } from '../../../base/text/lines.ts'
import type { Cells } from './cells.ts'
import type { HeaderMemory } from './events.ts'
import { findFormat, isFilled, isPart, type Format, type Wanted } from './format.ts'
import type { LineBytes } from './lines.ts'
import { MarkerRows } from './markers.ts'
import { excerpt, NumberReader } from './numbers.ts'
import { placedAt, tooLong } from './placed.ts'
import { QuoteJoiner, type Row } from './quotes.ts'
import { RepeatedTimes } from './repeats.ts'
import { Sentinels } from './sentinels.ts'
import { SeriesRows } from './series-rows.ts'
import { TimeReader } from './times.ts'

/** What to read of a table. */
export interface TableOptions extends Wanted {
  /** gives the times where there is no column of them */
  readonly rateHz?: number | undefined
  /** gives the times, in seconds, where there is no rate either; default one row a second */
  readonly arrival?: (() => number) | undefined
  /** `stop` at a bad cell (default), or take it as missing */
  readonly onBadSample?: 'stop' | 'invalid' | undefined
  /** Additional markers for a missing value. */
  readonly missing?: readonly (string | number)[] | undefined
  /** Whether the values are raw samples. For phases, only the common markers of a missing value are reported. */
  readonly isRaw?: boolean
  /** the time zone of times that name none; default UTC */
  readonly zone?: string | undefined
  /** conditions of the form COLUMN=VALUE, which a row must meet to be read */
  readonly where?: readonly string[] | undefined
  /** Called with the seconds since the previous row, or with Infinity for the first row. */
  readonly onElapsed?: ((elapsed: number) => void) | undefined
  /** Decides whether a row is left out because of its time. `last` is the time of the last row that was kept. */
  readonly drops?: ((time: number, last: number) => boolean) | undefined
  /** The column `series` of an export may name many series. */
  readonly takesSeries?: boolean | undefined
  /** Whether 01/02/2026 is the first of February. By default the dates themselves must show it. */
  readonly isDayFirst?: boolean | undefined
  readonly header?: HeaderMemory | undefined
}

/** Receives the rows one by one. The reader does not keep them. */
export interface TableSink {
  /** Called once before the first row, with the names of the columns and of those omitted for an empty first cell. */
  open?(names: readonly string[], unclear: readonly string[]): void
  /** @param values - NaN for a missing one; written over by the next row. @param second - see {@link TimeReader.second} */
  row(time: number, values: Float64Array, second?: number): void
  /** Reports what was taken as missing. @param value - the index of the cell among the values; absent for a whole line */
  bad(error: CodedError, line: number, value?: number): void
  /** Reports a warning about the input. */
  warn(text: string): void
}

/** A row that is held until the next arrives, because one wrong time far ahead would make all later rows seem late. */
interface EarlyRow {
  readonly time: number
  readonly values: Float64Array
  readonly line: number
}

/** A row this much later than the one before is early, or comes after a gap. */
const FAR_STEPS = 10
/** This many late rows in succession mean that the clock was reset. */
const LATE_ROWS = 5
/** This many rows of a file, including those above its header, are used to find its times and their order. */
const TELLING_ROWS = 100
/** A file whose newest row comes first is held in memory. */
const MAX_REVERSED_CHARS = 2 ** 26
const UTF8 = new TextDecoder()

/**
 * Reads columns of a recording, whatever writes it: CSV of many kinds, or NDJSON.
 *
 * It throws, or takes a cell or row as missing under `invalid`, a CodedError that names the line: E_INPUT_NUMBER,
 * E_INPUT_TIME, E_INPUT_SYNTAX, E_INPUT_LINE. It always throws E_INPUT_COLUMN: no later line can mend a header.
 */
export class TableReader {
  readonly #options: TableOptions
  readonly #sink: TableSink
  readonly #joiner: QuoteJoiner
  readonly #numbers: NumberReader
  readonly #times: TimeReader
  readonly #sentinels: Sentinels[] = []
  #encoding = 'UTF-8'
  /** The error for the first line that is not UTF-8. It explains a header that cannot be used. */
  #notUtf8: unknown
  /** number of the last line */
  #line = 0
  /** rows that wait until it is known how to read them */
  #waiting: Row[] = []
  #waitingChars = 0
  #openAt = 0
  #format: Format | undefined
  #markers: MarkerRows | undefined
  #series: SeriesRows | undefined
  #timeName = ''
  #isDescending = false
  readonly #repeats = new RepeatedTimes((time, values) => this.#pass(time, values))
  /** the time of the last row that the sink has got */
  #passed = -Infinity
  #values = new Float64Array()
  #count = 0
  #missing = 0
  /** which columns had a number */
  #seen: boolean[] = []
  #last = -Infinity
  /** seconds between the last two rows */
  #step = 0
  #early: EarlyRow | undefined
  /** The time of the last late row, and the number of consecutive late rows. */
  #late = { time: Infinity, rows: 0 }
  /** seconds that are added since a clock started over */
  #shift = 0
  /** rows after which a stream is looked at for sentinels */
  #checkAt = 1024
  readonly #told = new Set<number>()

  constructor(options: TableOptions, sink: TableSink) {
    this.#options = options
    this.#sink = sink
    this.#numbers = new NumberReader(options.missing, options.keepsTimes)
    this.#joiner = new QuoteJoiner(options.keepsTimes)
    this.#times = new TimeReader(this.#numbers, options.zone, options.isDayFirst, options.keepsTimes)
  }

  take({ bytes, isCut, isWide }: LineBytes): void {
    if (isWide) this.#encoding = 'UTF-16'
    const mustCheck = !isUtf8(bytes)
    for (let from = 0, to = 0; from < bytes.length; from = to + 1) {
      if (mustCheck && !(isCut && from === 0)) this.#checkEncoding(bytes.subarray(from, bytes.indexOf(LF, from)))
      to = isCut && from === 0 ? -1 : this.#plain(bytes, from)
      if (to >= 0) continue
      to = bytes.indexOf(LF, from)
      if (isCut && from === 0) this.#join(null)
      else {
        const line = UTF8.decode(bytes.subarray(from, bytes[to - 1] === CR ? to - 1 : to))
        for (const text of line.split('\r')) this.#join(text)
      }
    }
    if (this.#format === undefined && this.#waitingChars >= this.#openAt) this.#open(false)
    if (this.#isDescending && this.#waitingChars > MAX_REVERSED_CHARS)
      throw new CodedError('E_INPUT_TIME', 'the newest row comes first, and the file is over 64 MiB', {
        hint: 'sort it so that the oldest row comes first',
      })
    if (this.#count >= this.#checkAt) this.#warnOfSentinels()
  }

  /** Noise on a sensor's line spoils only its own cells, but an import would keep the misread names. */
  #checkEncoding(line: Buffer): void {
    if (this.#notUtf8 !== undefined || isUtf8(line)) return
    const error = new CodedError('E_INPUT_SYNTAX', 'the text is not UTF-8', { hint: SAVE_AS_UTF8 })
    this.#notUtf8 = placedAt(this.#line + 1, error)
    if (this.#options.onBadSample !== 'invalid' || this.#options.keepsTimes) throw this.#notUtf8
  }

  /** Reads a plain row in place. @returns the end of its line; -1 if the row is not plain */
  #plain(bytes: Buffer, from: number): number {
    const format = this.#format
    if (!this.#joiner.isIdle) return -1
    const to = bytes[from] === LF ? from : (format?.cells.openPlain(bytes, from) ?? -1)
    if (to < 0 || to - from > this.#joiner.maxChars) return -1
    this.#line += 1
    if (to > from) this.#row(format!, this.#line)
    return to
  }

  /** Called at the end of the input. */
  end(): void {
    for (const row of this.#joiner.end()) this.#whole(row)
    if (this.#format === undefined) this.#open(true)
    if (this.#early !== undefined) this.#judge(this.#early, Infinity)
    for (const text of [...this.#repeats.end(), ...this.#times.warnings]) this.#sink.warn(text)
    if (this.#count > 0) this.#checkSeen()
    const markers = this.#markers?.count ?? 0
    if (markers > 0) this.#sink.warn(`rows that mark an event and hold no sample were skipped: ${markers}`)
    if (this.#missing > 0)
      this.#sink.warn(`${this.#missing} ${this.#missing === 1 ? 'reading is' : 'readings are'} missing`)
    this.#warnOfSentinels()
  }

  /** The names of all columns. */
  get names(): readonly string[] {
    return this.#format?.names ?? []
  }

  /** The column or the columns of the times, as the option `time` names them. */
  get timeColumn(): string | undefined {
    const columns = this.#format?.time?.columns
    return columns
      ?.map((at) => (columns.length > 1 && this.names[at]!.includes(',') ? at + 1 : this.names[at]))
      .join(',')
  }

  /** The series of the present row, if the table names it. */
  get series(): string | undefined {
    return this.#series?.name
  }

  get times(): Readonly<Pick<TimeReader, 'form' | 'clockChange'>> {
    return this.#times
  }

  /** How the input is written, for people. */
  get form(): string {
    const decimal = this.#numbers.decimal === ',' ? ', decimal comma' : ''
    const times = this.#times.form === undefined ? '' : `, times as ${this.#times.form.text}`
    return `${this.#format?.text ?? 'nothing'}${decimal}${times}${this.#isDescending ? ', newest first' : ''}, ${this.#encoding}`
  }

  /** @param text - null for a line that was too long */
  #join(text: string | null): void {
    this.#line += 1
    const isLong = text === null || text.length > this.#joiner.maxChars
    for (const row of this.#joiner.take({ line: this.#line, text: isLong ? null : text })) this.#whole(row)
  }

  #whole(row: Row): void {
    if (this.#format !== undefined) return this.#single(this.#format, row)
    if (row.text !== null && !isPart(row.text)) return
    this.#waiting.push(row)
    this.#waitingChars += row.text?.length ?? 0
  }

  /** Reads a row that was cut out as a text. */
  #single(format: Format, { line, text }: Row): void {
    if (text !== null && !isFilled(text) && format.isRow?.(text) !== true) return
    let fault: unknown
    try {
      if (text === null) throw tooLong(undefined, this.#joiner.maxChars)
      format.cells.open(text)
    } catch (error) {
      fault = error
    }
    this.#row(format, line, fault)
  }

  /** Reads the buffered rows once they reveal the format. */
  #open(isAll: boolean): void {
    const rows = this.#waiting
    const { ahead = 0, time: timeName, findsTime, where } = this.#options
    const isTimed = timeName !== undefined || findsTime === true
    if (!isAll && isTimed && rows.length < TELLING_ROWS && this.#waitingChars < ahead) return
    const format = this.#findFormat(isAll)
    if (format === undefined) return
    this.#series = new SeriesRows(format, where, this.#options.keepsTimes, this.#options.takesSeries)
    this.#timeName = format.time?.columns.map((at) => format.names[at]).join(' and ') ?? ''
    if (!this.#knowsTimes(format, isAll)) return
    if (this.#isDescending && !isAll) return void (this.#openAt = Infinity)
    this.#format = format
    if (format.header !== undefined) this.#options.header?.note(format.header)
    this.#markers = new MarkerRows(format, this.#numbers, rows)
    const { names, values, time } = format
    this.#values = new Float64Array(values.length)
    const unclear = this.#options.values === undefined ? emptyColumns(format, rows) : []
    this.#sink.open?.(
      values.map((at) => names[at]!),
      unclear.filter((at) => time?.columns.includes(at) !== true).map((at) => names[at]!),
    )
    this.#waiting = []
    if (this.#isDescending) rows.reverse()
    for (const row of rows) if (row.line >= format.from) this.#single(format, row)
  }

  /** A header that is recalled takes the place of the first row, which may lack its beginning. */
  #findFormat(isAll: boolean): Format | undefined {
    const rows = this.#waiting
    try {
      return findFormat(rows, this.#options, this.#numbers, isAll)
    } catch (error) {
      const hasWholeRow = rows.slice(1).some(({ text }) => text !== undefined)
      const text = hasWholeRow ? this.#options.header?.recall() : undefined
      if (text === undefined) throw this.#notUtf8 ?? error
      rows[0] = { line: rows[0]!.line, text }
      return findFormat(rows, this.#options, this.#numbers, isAll)
    }
  }

  /** @throws CodedError E_INPUT_TIME when it must be known, and dates can be read in two ways */
  #knowsTimes(format: Format, isAll: boolean): boolean {
    if (format.time === undefined) return true
    const rows = this.#waiting.filter(({ line }) => line >= format.from)
    const texts = rows.map((row) => fromRow(format.cells, row, () => timeText(format)))
    // The order of day and month makes no difference within one day, unless the dates themselves are kept.
    if (this.#times.learn(texts, this.#timeName, isAll && !this.#options.keepsTimes)) {
      this.#isDescending = (this.#options.ahead ?? 0) > 0 && this.#times.isDescending(texts)
      return true
    }
    // Each attempt scans all buffered rows, so the next one waits for twice as much input.
    this.#openAt = 2 * this.#waitingChars
    if (!isAll && this.#waitingChars < (this.#options.ahead ?? 0)) return false
    for (const [k, text] of texts.entries()) {
      try {
        this.#times.read(text, this.#timeName)
      } catch (error) {
        if (error instanceof CodedError && error.code === 'E_INPUT_TIME') throw placedAt(rows[k]!.line, error)
      }
    }
    return true
  }

  /** Handles the row that the cells have opened. @param fault - the error, if the row could not be opened */
  #row(format: Format, line: number, fault?: unknown): void {
    if (fault === undefined && (!this.#series!.isWanted() || this.#markers!.take())) return
    // A live stream goes on, whatever one of its lines says.
    const mixture = fault === undefined && (this.#options.ahead ?? 0) > 0 ? this.#series!.mixture() : undefined
    if (mixture !== undefined) throw placedAt(line, mixture)
    let time: number | undefined
    this.#count += 1
    try {
      if (fault !== undefined) throw fault
      time = this.#time(format)
    } catch (error) {
      this.#refuse(error, line)
    }
    // Without its time a lost row is a gap between its neighbours; under a bare rate it still takes its place.
    if (time === undefined && (format.time !== undefined || this.#options.arrival !== undefined)) return
    if (this.#early !== undefined) this.#judge(this.#early, time!)
    if (time === undefined) this.#values.fill(NaN)
    else this.#read(format, line)
    if (this.#options.keepsTimes) return this.#keep(time!, line)
    if (format.time !== undefined && this.#last > -Infinity && time! - this.#last > FAR_STEPS * this.#step) {
      this.#early = { time: time!, values: this.#values.slice(), line }
    } else this.#give(time ?? this.#regular(), this.#values)
  }

  /**
   * Accepts a row that came long after its predecessor if the next row is later still. Otherwise its time was wrong.
   */
  #judge({ time, values, line }: EarlyRow, next: number): void {
    this.#early = undefined
    if (next >= time) this.#give(time, values)
    else this.#refuse(new CodedError('E_INPUT_TIME', `time ${time} s is followed by ${next} s`), line)
  }

  #keep(time: number, line: number): void {
    try {
      this.#sink.row(time, this.#values, this.#times.second)
    } catch (error) {
      this.#refuse(error, line)
    }
  }

  #give(time: number, values: Float64Array): void {
    const elapsed = time - this.#last
    if (elapsed > 0 && elapsed < Infinity) this.#step = elapsed
    this.#last = time
    if (this.#format!.time !== undefined) this.#repeats.add(time, values)
    else this.#sink.row(time, values)
  }

  #pass(time: number, values: Float64Array): void {
    this.#options.onElapsed?.(time - this.#passed)
    this.#passed = time
    this.#sink.row(time, values)
  }

  /** @returns undefined if the row is dropped */
  #time(format: Format): number | undefined {
    if (format.time === undefined) return this.#options.arrival?.() ?? this.#regular()
    const { scale } = this.#times
    const time =
      scale === undefined
        ? this.#times.read(timeText(format), this.#timeName)
        : format.cells.number(format.time.columns[0]!) / scale
    if (Number.isNaN(time)) throw new CodedError('E_INPUT_NUMBER', `${this.#timeName} is empty`)
    if (this.#options.keepsTimes && this.#times.scale !== undefined) requireAllDigits(timeText(format))
    if (this.#options.keepsTimes) return time
    if (this.#options.drops?.(time, this.#last - this.#shift) === true) return undefined
    if (time + this.#shift >= this.#last) {
      this.#repeats.check(time + this.#shift)
      if (this.#late.rows > 0) this.#late = { time: Infinity, rows: 0 }
      return time + this.#shift
    }
    if (this.#isRestarted(time)) return this.#last + this.#step
    if (this.#times.form?.hasDates) {
      const back = `${Number((this.#last - this.#shift - time).toPrecision(6))} s`
      throw new CodedError('E_INPUT_TIME', `the time goes back by ${back} to ${excerpt(timeText(format).trim())}`, {
        hint: 'sort the rows by time; if the clocks were changed, give --zone (signal.zone); if the file holds several series, choose one with --where (signal.where)',
      })
    }
    throw new CodedError('E_INPUT_TIME', `time ${time} s does not follow ${this.#last - this.#shift} s`)
  }

  /**
   * Whether the clock was reset, as when a sensor loses power: several rows are late, but in order among themselves.
   */
  #isRestarted(time: number): boolean {
    this.#late = { time, rows: time > this.#late.time ? this.#late.rows + 1 : 1 }
    if (this.#late.rows < LATE_ROWS || this.#options.onBadSample !== 'invalid') return false
    this.#shift = this.#last + this.#step - time
    this.#sink.warn('the times start over, so they are treated as continuing from the last one')
    return true
  }

  #read({ cells, values: columns }: Format, line: number): void {
    for (let k = 0; k < columns.length; k++) {
      let value = NaN
      try {
        const read = cells.number(columns[k]!)
        if (this.#options.keepsTimes && Math.abs(read) >= 2 ** 53) requireExact(cells, columns[k]!, read)
        value = read
        if (Number.isNaN(value)) this.#missing += 1
        else this.#seen[k] = true
        if (!Number.isNaN(value)) (this.#sentinels[k] ??= new Sentinels(this.#options.isRaw === true)).add(value)
      } catch (error) {
        this.#refuse(error, line, k)
      }
      this.#values[k] = value
    }
  }

  /** @throws the error with its line, unless bad samples are let through */
  #refuse(error: unknown, line: number, value?: number): void {
    const placed = placedAt(line, error)
    if (this.#options.onBadSample !== 'invalid' || !(placed instanceof CodedError)) throw placed
    this.#sink.bad(placed, line, value)
  }

  /** @throws CodedError E_INPUT_EMPTY when a column had no number at all */
  #checkSeen(): void {
    const { names = [], values = [] } = this.#format ?? {}
    const empty = values.find((_, k) => this.#seen[k] !== true)
    // A caller that chooses among the columns needs only one of them.
    if (empty === undefined || (this.#options.findsTime && this.#seen.includes(true))) return
    throw new CodedError('E_INPUT_EMPTY', `${names[empty]} holds no number in ${this.#count} rows`, {
      hint: 'check which column to read',
    })
  }

  #regular(): number {
    return (this.#count - 1) / (this.#options.rateHz ?? 1)
  }

  #warnOfSentinels(): void {
    this.#checkAt = 2 * this.#count
    for (const value of this.#sentinels.flatMap(({ found }) => found)) {
      if (this.#told.has(value)) continue
      this.#told.add(value)
      this.#sink.warn(
        `${value} is far from all other values; if it marks a missing value, give it to --missing (signal.missing)`,
      )
    }
  }
}

/** The time of the row that the cells have opened, as one text. */
function timeText({ cells, time }: Format): string {
  const { columns, join } = time!
  return join === undefined ? cells.text(columns[0]!) : join(columns.map((at) => cells.text(at).trim()))
}

/** A spreadsheet saves a long number as it shows it, and Unix milliseconds are then wrong by up to hours. */
function requireAllDigits(text: string): void {
  if (!/^\s*\d(?:[.,]\d{1,5})?E\+\d\d\s*$/.test(text)) return
  throw new CodedError('E_INPUT_TIME', `a spreadsheet has rounded the time to ${text.trim()}`, {
    hint: 'import the original file, or format the column as a number without decimals and save it again',
  })
}

/** Two counts that differ must not become the same reading. */
function requireExact(cells: Cells, column: number, value: number): void {
  const text = (cells.digits?.(column) ?? cells.text(column)).trim()
  const [, digits] = /^([+-]?\d+)(?:[.,]0+)?$/.exec(text) ?? []
  // The shortest text of a double, as in an export, names that double.
  if (digits === undefined || digits === String(value) || BigInt(digits) === BigInt(value)) return
  throw new CodedError('E_INPUT_NUMBER', `${excerpt(text)} has more digits than a reading can hold`, {
    hint: 'subtract a base from the column, or write its numbers with an exponent to have them rounded',
  })
}

/** @returns '' for a row that cannot be opened */
function fromRow(cells: Cells, { text }: Row, read: () => string): string {
  try {
    cells.open(text ?? '')
    return read()
  } catch {
    return ''
  }
}

function emptyColumns({ cells, names, from }: Format, rows: readonly Row[]): number[] {
  const first = rows.find(({ line }) => line >= from)
  return first === undefined
    ? []
    : [...names.keys()].filter((at) => fromRow(cells, first, () => cells.text(at)).trim() === '')
}
