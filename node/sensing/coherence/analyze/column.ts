import { pipe } from 'it-pipe'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { lineBytes, bytes, FILE_AHEAD, TableReader, isCalendarName, until } from '../../inputs/index.ts'
import { beginsLikeEdf, readEdfHeader } from './edf.ts'
import { edfTable } from './edf-table.ts'
import { readHead } from './even.ts'
import { namingFlags } from './flag-words.ts'
import type { AnalyzeOptions } from './options.ts'

/** Beyond this many rows, neighbours are averaged, so that a recording of any length fits into memory. */
const MAX_ROWS = 2 ** 20
/** Unix time in 1973. Smaller numbers count from the beginning of a recording. */
const LEAST_DATE_S = 1e8

type Options = Pick<
  AnalyzeOptions,
  'file' | 'column' | 'timeColumn' | 'zone' | 'where' | 'rateHz' | 'missing' | 'onBadSample'
>

export interface Column {
  column: string
  /** In seconds. If the recording has neither times nor a rate, they are the numbers of the rows. */
  times: number[]
  isTimed: boolean
  /** The times are Unix times, and do not count from the beginning of the recording. */
  isDated: boolean
  /** A column that counts days, weeks, months or years, but was not read as the time. */
  calendarColumn?: string | undefined
  /** NaN is a missing value. */
  values: number[]
  warnings: string[]
}

/** Reads one column of any recording that `analyze` reads. The column need not be named if there is only one. */
export async function readColumn(
  options: Options,
  { stdin, signal }: { stdin: AsyncIterable<Uint8Array | string>; signal: AbortSignal },
): Promise<Column> {
  const { file, column } = options
  const edf = file === '-' ? undefined : await readEdfHeader(file)
  if (edf === undefined)
    return readTable(options, file === '-' ? (stdin as AsyncIterable<Uint8Array>) : bytes(file), signal).catch(
      namingFlags,
    )
  const labels = edf.channels.map(({ label }) => label)
  if (column === undefined && labels.length !== 1)
    throw new CodedError('E_INPUT_COLUMN', `${file} has ${labels.length} signals`, {
      hint: `name one with --column: ${labels.join(', ')}`,
    })
  const table = edfTable(edf, column === undefined ? undefined : [column], false, options)
  const read = await readTable({ file, column: table.names[0], rateHz: table.options.rateHz }, table.stdin, signal)
  return { ...read, warnings: [...edf.warnings, ...read.warnings] }
}

async function readTable(options: Options, input: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<Column> {
  const { file, column, timeColumn, zone, where, rateHz, missing, onBadSample } = options
  const source = until(input, signal)
  const { chunks } = await readHead(source)
  const head = Buffer.concat(chunks)
  if (beginsLikeEdf(head))
    throw new CodedError('E_INPUT_SYNTAX', 'an EDF recording cannot be read from a pipe', {
      hint: 'give the path of the file',
    })
  const read: Column = { column: column ?? '', times: [], values: [], isTimed: true, isDated: false, warnings: [] }
  const add = thinning(read)
  let row = 0
  const arrival = (): number => {
    read.isTimed = false
    return row++
  }
  const values = column === undefined ? undefined : [column]
  const reader: TableReader = new TableReader(
    {
      values,
      time: timeColumn,
      findsTime: rateHz === undefined,
      zone,
      where,
      rateHz,
      arrival: rateHz === undefined ? arrival : undefined,
      missing,
      onBadSample,
      isRaw: true,
      ahead: FILE_AHEAD,
    },
    {
      open(names) {
        if (names.length !== 1)
          throw new CodedError('E_INPUT_COLUMN', `${file} has ${names.length} columns of numbers`, {
            hint: `name one with --column: ${(names.length > 0 ? names : reader.names).join(', ')}`,
          })
        read.column = names[0]!
      },
      row: (at, [value = NaN]) => add(at, value),
      bad: () => undefined,
      warn: (text) => void read.warnings.push(text),
    },
  )
  async function* whole(): AsyncGenerator<Uint8Array> {
    yield* chunks
    yield* source
  }
  for await (const some of pipe(whole(), lineBytes())) reader.take(some)
  signal.throwIfAborted()
  reader.end()
  if (!read.values.some(Number.isFinite))
    throw new CodedError('E_INPUT_EMPTY', `${file} holds no readings`, where && { hint: 'check --where' })
  read.isDated = read.times[0]! >= LEAST_DATE_S || reader.times.form?.hasDates === true
  return read.isTimed
    ? read
    : { ...read, calendarColumn: reader.names.find((name) => name !== read.column && isCalendarName(name)) }
}

/** Returns a function that appends a row, as the mean of as many rows as `MAX_ROWS` demands. */
function thinning({ times, values }: Column): (time: number, value: number) => void {
  let [stride, rows, count] = [1, 0, 0]
  return (time, value) => {
    if (rows++ % stride === 0) {
      if (times.length === MAX_ROWS) {
        for (let at = 0; at < MAX_ROWS / 2; at++) {
          const [a, b] = [values[2 * at]!, values[2 * at + 1]!]
          times[at] = times[2 * at]!
          values[at] = Number.isNaN(a) ? b : Number.isNaN(b) ? a : (a + b) / 2
        }
        times.length = values.length = MAX_ROWS / 2
        stride *= 2
      }
      times.push(time)
      values.push(NaN)
      count = 0
    }
    if (Number.isNaN(value)) return
    const last = values.length - 1
    values[last] = count++ === 0 ? value : values[last]! + (value - values[last]!) / count
  }
}
