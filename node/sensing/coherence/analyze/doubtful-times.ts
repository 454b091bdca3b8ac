import { CodedError } from '../../../../protocols/shared/errors.ts'

/** A clock that has lost its power starts again on 1 January of one of these years. */
export const UNSET_YEARS: readonly number[] = [1970, 1980, 2000]
const [DAY_S, YEAR_S] = [86_400, 31_557_600]
/** Rows from the first weeks of such a year are suspect. The span begins a day early, because of time zones. */
const UNSET_S = 32 * DAY_S
/** So many rows on each side of a repeated hour must be in order, unless the file ends there. */
const ORDERED_ROWS = 10

interface Sink {
  /** Gets each row once its time is certain. */
  take(time: number, value: number): void
  /** The times of so many rows cannot be known. */
  refuse(error: CodedError, rows: number): void
}

/** A row that was held back must not fail in the place of the row that is being read. */
function release(sink: Sink, time: number, value: number): void {
  try {
    sink.take(time, value)
  } catch (error) {
    if (!(error instanceof CodedError)) throw error
    sink.refuse(error, 1)
  }
}

/** Consecutive rows whose local times occur twice. */
interface Block {
  /** Each time as if it lay in the first of the two hours. */
  times: number[]
  values: number[]
  /** The seconds by which the clocks go back. */
  shift: number
  /** The times of the rows before and after the block. */
  before: number
  after: number
  lastRow: number
}

/**
 * Places the rows of the hour that occurs twice when the clocks go back. Only their order can tell the two hours apart, so
 * the rows around them must be in order, and their own times must start over exactly once.
 */
export class RepeatedHour {
  readonly #sink: Sink
  #block: Block | undefined
  #isOrdered = true
  #row = 0
  #last = NaN
  #disorderedRow = -Infinity

  constructor(sink: Sink) {
    this.#sink = sink
  }

  /** @param second - the later meaning of the row's local time; the same as `time` if it has only one */
  add(time: number, second: number, value: number): void {
    this.#row += 1
    const isRepeated = second > time
    const block = this.#block
    const continues = isRepeated && block?.lastRow === this.#row - 1 && Math.abs(time - block.times[0]!) < block.shift
    if (!continues && time < this.#last) [this.#disorderedRow, this.#isOrdered] = [this.#row, false]
    if (block?.lastRow === this.#row - 1 && !continues) block.after = time
    if (block !== undefined && !continues && (isRepeated || this.#row - block.lastRow >= ORDERED_ROWS)) this.end()
    if (isRepeated && !continues) {
      this.#block = { times: [], values: [], shift: second - time, before: this.#last, after: NaN, lastRow: 0 }
      this.#isOrdered = this.#row - this.#disorderedRow >= ORDERED_ROWS
    }
    this.#last = time
    if (!isRepeated) return this.#sink.take(time, value)
    this.#block!.times.push(time)
    this.#block!.values.push(value)
    this.#block!.lastRow = this.#row
  }

  end(): void {
    const block = this.#block
    this.#block = undefined
    if (block === undefined) return
    const { times, values, shift } = block
    const cut = this.#isOrdered ? secondHourOf(block) : undefined
    if (cut !== undefined)
      return times.forEach((time, at) => release(this.#sink, at < cut ? time : time + shift, values[at]!))
    const rows = values.filter((value) => !Number.isNaN(value)).length
    const message = `the clocks go back near ${new Date(1000 * times[0]!).toISOString().slice(0, 16)}Z, so an hour occurs twice, and the order of the rows does not show which is meant`
    const hint =
      'keep the rows in the order in which they were recorded, or write the times with their offset; --on-bad-sample invalid leaves these rows out'
    if (rows > 0) this.#sink.refuse(new CodedError('E_INPUT_TIME', message, { hint }), rows)
  }
}

/** @returns the index of the first row of the second hour, if the block shows it */
function secondHourOf({ times, shift, before, after }: Block): number | undefined {
  const backs = [...times.keys()].filter((at) => times[at]! < times[at - 1]!)
  // In an hourly file, the time repeats instead of going back.
  const cut = backs.length === 1 ? backs[0]! : times.length === 2 && times[0] === times[1] ? 1 : undefined
  if (cut === undefined || (Number.isNaN(before) && Number.isNaN(after) && times.length < 4)) return undefined
  // Two swapped rows of one hour would leave a pause that is longer than any other.
  const placed = [before, ...times.map((time, at) => (at < cut ? time : time + shift)), after]
  const pauses = placed.slice(1).map((time, at) => time - placed[at]! || 0)
  const [across = 0] = pauses.splice(cut, 1)
  return across <= 1 + 1.1 * pauses.reduce((a, b) => Math.max(a, b)) ? cut : undefined
}

/** Holds back the rows that may come from an unset clock, until the rest of the file shows whether it reaches back so far. */
export class UnsetClock implements Sink {
  readonly #sink: Sink
  readonly #starts = UNSET_YEARS.map((year) => ({
    year,
    time: Date.UTC(year) / 1000,
    /** Times and values in turn. */
    held: [] as number[],
    /** Whether the file has other rows within a few years. */
    isContinued: false,
  }))
  #others = 0

  constructor(sink: Sink) {
    this.#sink = sink
  }

  take(time: number, value: number): void {
    if (Number.isNaN(value)) return
    for (const start of this.#starts) {
      const since = time - start.time
      if (since >= -DAY_S && since < UNSET_S) return void start.held.push(time, value)
      start.isContinued ||= Math.abs(since) < 2 * YEAR_S
    }
    this.#others += 1
    this.#sink.take(time, value)
  }

  refuse(error: CodedError, rows: number): void {
    this.#sink.refuse(error, rows)
  }

  /** @returns warnings for the user */
  end(): string[] {
    return this.#starts.flatMap(({ year, held, isContinued }) => {
      // A single date may belong to a series of decades.
      const isSuspect = held.length > 0 && !isContinued && !(held.length === 2 && held[0]! % 3600 === 0)
      const message = `${held.length / 2} rows are dated January ${year}, as on a clock that has not been set`
      if (isSuspect && (this.#others > 0 || year === 1970)) {
        const hint = 'correct or remove these rows; --on-bad-sample invalid leaves them out'
        this.refuse(new CodedError('E_INPUT_TIME', message, { hint }), held.length / 2)
        return []
      }
      for (let at = 0; at < held.length; at += 2) release(this.#sink, held[at]!, held[at + 1]!)
      return isSuspect ? [message] : []
    })
  }
}
