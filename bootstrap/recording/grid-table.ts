import { lineBytes } from '../../node/sensing/inputs/ingest/lines.ts'
import { bytes, FILE_AHEAD } from '../../node/sensing/inputs/ingest/sources.ts'
import { TableReader } from '../../node/sensing/inputs/ingest/table.ts'
import { GIVE_RATE, SKIP_BAD } from '../../node/sensing/inputs/ingest/remedies.ts'
import { CodedError } from '../../protocols/shared/errors.ts'
import { findExtreme, formatTime, STEP_S, type GridCurve } from './grid-curve.ts'

const NOMINALS_HZ = [50, 60]
/** A site tracks the mains within this share of their nominal frequency. */
const TRACKED = 0.1
/** A replay runs in real time, so a longer table is cut to this length, around its greatest deviation. */
const [LONGEST_S, BEFORE_EXTREME_S] = [600, 120]
/** The table is held in memory. A month with a row a second has 2.7 million rows. */
const MAX_VALUES = 2 ** 24
/** Unix time in 1973. Smaller numbers count from the beginning of a recording. */
const LEAST_DATE_S = 1e8
/** A pause of so many usual steps is a gap. */
const GAP_STEPS = 5
/** Names of a first column that counts seconds. In a table without a header, its name is 1. */
const SECONDS = /^(?:1|t|s|secs?|seconds?)$/i

export interface TableChoice {
  column?: string | undefined
  timeColumn?: string | undefined
}

/** The rows of one column that have a value. */
interface Column {
  name: string
  times: number[]
  hz: number[]
}

/**
 * Reads a table of times and grid frequencies, in any form that `kairos coherence analyze` reads.
 *
 * @returns the part that a replay takes, and sentences on whatever was left out or filled in
 * @throws {CodedError} E_INPUT_…, with the cause
 */
export async function readGridTable(file: string, choice: TableChoice = {}): Promise<GridCurve & { notes: string[] }> {
  const { columns, hasDates, warnings } = await readColumns(file, choice).catch((error) => reword(file, error))
  const column = chooseColumn(file, columns)
  const { name, times, hz } = column
  const nominalHz = findNominal(column)!
  const isDated = hasDates || times[0]! >= LEAST_DATE_S
  const format = (timeS: number): string =>
    `${isDated ? `${new Date(1000 * timeS).toISOString().slice(0, 10)} ` : ''}${formatTime({ isDated }, timeS)}`
  const extreme = findExtreme(hz, nominalHz)
  if (!isNear(hz[extreme]!, nominalHz))
    throw new CodedError('E_INPUT_NUMBER', `${file}: ${name} is ${hz[extreme]} at ${format(times[extreme]!)}`, {
      hint: `sites track a grid of ${nominalHz} Hz only within ${100 * TRACKED} %; correct that row, or empty its cell`,
    })
  const [firstS, lastS] = [times[0]!, times.at(-1)!]
  if (lastS - firstS < 1)
    throw new CodedError('E_INPUT_EMPTY', `${file} covers less than a second`, {
      hint: 'give at least two rows, a second or more apart',
    })
  const startS = Math.max(firstS, Math.min(times[extreme]! - BEFORE_EXTREME_S, lastS - LONGEST_S))
  const endS = Math.min(lastS, startS + LONGEST_S)
  const notes = [...warnings, ...describeGaps(times, startS, endS)]
  if (lastS - firstS > LONGEST_S)
    notes.push(`the replay takes the ten minutes from ${format(startS)}, which hold the table's greatest deviation`)
  return { nominalHz, hz: resample(column, startS, endS), startS, isDated, notes }
}

async function readColumns(
  file: string,
  { column, timeColumn }: TableChoice,
): Promise<{ columns: Column[]; hasDates: boolean; warnings: string[] }> {
  const [columns, warnings]: [Column[], string[]] = [[], []]
  let count = 0
  let hasNoTimes = false
  const arrival = (): never => {
    hasNoTimes = true
    throw new CodedError('E_INPUT_TIME', 'no column holds the times', {
      hint: 'add a column of dates or seconds, or name it with --time-column',
    })
  }
  const values = column === undefined ? undefined : [column]
  const reader: TableReader = new TableReader(
    { values, time: timeColumn, findsTime: true, arrival, isRaw: true, ahead: FILE_AHEAD },
    {
      open: (names) => void columns.push(...names.map((name) => ({ name, times: [], hz: [] }))),
      row(time, row) {
        for (const [at, { times, hz }] of columns.entries()) {
          if (Number.isNaN(row[at])) continue
          times.push(time)
          hz.push(row[at]!)
        }
        if ((count += row.length) > MAX_VALUES)
          throw new CodedError('E_INPUT_LINE', `the table has over ${MAX_VALUES} values`, {
            hint: 'name one column with --column, or keep only the rows around the event',
          })
      },
      bad: () => undefined,
      warn: (text) => void warnings.push(text.replace(/[;,] [^;]*--(?!column|time-column).*/, '')),
    },
  )
  try {
    for await (const lines of lineBytes()(bytes(file))) reader.take(lines)
    reader.end()
  } catch (error) {
    if (!hasNoTimes || reader.names.length < 2 || !SECONDS.test(reader.names[0]!)) throw error
    return readColumns(file, { column, timeColumn: reader.names[0] })
  }
  return { columns, hasDates: reader.times.form?.hasDates === true, warnings }
}

/** The reader's hints also name keys and flags that a replay does not have. */
function reword(file: string, error: unknown): never {
  if (!(error instanceof CodedError) || error.code === 'E_INPUT_UNREADABLE') throw error
  const hint = error.hint
    ?.replace(new RegExp(`, or (?:${SKIP_BAD}|${GIVE_RATE}).*`), '')
    .replace(/; [^;]*--(?:zone|where|missing)[^;]*/g, '')
  throw new CodedError(error.code, `${file}: ${error.message}`, { hint })
}

const isNear = (hz: number, nominalHz: number): boolean => Math.abs(hz - nominalHz) <= TRACKED * nominalHz

/** @returns the nominal frequency that most of the column's values are near to */
function findNominal({ hz }: Column): number | undefined {
  const countNear = (nominalHz: number): number => hz.reduce((sum, one) => sum + Number(isNear(one, nominalHz)), 0)
  return NOMINALS_HZ.find((nominalHz) => countNear(nominalHz) > hz.length / 2)
}

function chooseColumn(file: string, columns: Column[]): Column {
  const list = (some: Column[]): string => some.map(({ name }) => name).join(', ')
  const filled = columns.filter(({ hz }) => hz.length > 0)
  if (filled.length === 0)
    throw new CodedError('E_INPUT_EMPTY', `${file} holds no numbers that could be frequencies`, {
      hint: 'give each row a time and a frequency, as a plain number without its unit',
    })
  const found = filled.filter((column) => findNominal(column) !== undefined)
  if (found.length === 1) return found[0]!
  if (found.length > 1)
    throw new CodedError('E_INPUT_COLUMN', `${file} has ${found.length} columns that may be frequencies`, {
      hint: `name one with --column: ${list(found)}`,
    })
  throw new CodedError('E_INPUT_COLUMN', `${file} has no frequencies near 50 or 60 Hz in ${list(filled)}`, {
    hint: 'give the whole frequency in Hz, such as 49.98, and not its deviation',
  })
}

function describeGaps(times: number[], startS: number, endS: number): string[] {
  const pauses = times.flatMap((time, at) => (time > startS && times[at - 1]! < endS ? [time - times[at - 1]!] : []))
  pauses.sort((a, b) => a - b)
  const [usual, longest] = [pauses[Math.floor((pauses.length - 1) / 2)]!, pauses.at(-1)!]
  if (longest < GAP_STEPS * usual) return []
  return [`the table has gaps of up to ${Number(longest.toFixed(1))} s, which the replay fills with straight lines`]
}

function resample({ times, hz }: Column, startS: number, endS: number): number[] {
  let row = 0
  return Array.from({ length: Math.round((endS - startS) / STEP_S) + 1 }, (_, step) => {
    const time = Math.min(startS + step * STEP_S, endS)
    while (row < times.length - 2 && times[row + 1]! <= time) row += 1
    const share = (time - times[row]!) / (times[row + 1]! - times[row]!) || 0
    return hz[row]! + share * (hz[row + 1]! - hz[row]!)
  })
}
