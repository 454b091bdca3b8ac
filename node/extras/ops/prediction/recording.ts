import { InvalidArgumentError, Option, type Command } from 'commander'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Io } from '../../../base/cli/io.ts'
import { durationArgument, repeatedArgument } from '../../../base/cli/program.ts'
import { printable } from '../../../base/cli/text.ts'
import { parseRate } from '../../../base/config/units.ts'
import { MONTH_MS } from './text.ts'

/** The step of a node, which a recording gets too if it is long enough to learn from at that step. */
const USUAL_STEP_MS = 300_000
const ENOUGH_STEPS = 576
const SHORT_RECORDING_STEPS = 10_000
const MAX_STEPS = 2_000_000
const DAY_MS = 86_400_000

export interface RecordingFlags {
  column?: string
  timeColumn?: string
  zone?: string
  where?: string[]
  rate?: number
  step?: number
  missing?: string[]
  onBadSample?: 'stop' | 'invalid'
}

/** One column of a recording as means over equal steps. */
export interface Recording {
  column: string
  stepMs: number
  endMs: number
  /** NaN is a gap. */
  values: number[]
  /** The date, time or row at which a step begins. */
  momentOf(step: number): string
}

export function recordingFlags(command: Command): Command {
  const onBadSample = new Option(
    '--on-bad-sample <what>',
    'what to do with a line that cannot be read; by default stop',
  )
  return command
    .option('--column <name>', 'the column of the file, by name or number')
    .option('--time-column <name>', 'the column of times, or DATE,TIME for two; by default the one with dates')
    .option('--zone <zone>', 'the time zone for times without one, such as Europe/Berlin; by default UTC')
    .option('--where <column=value>', 'read only the rows with this value; repeatable', repeatedArgument)
    .option('--rate <hz>', 'rows per second, also as 1/3600, if the file has no times', rateArgument)
    .option(
      '--step <duration>',
      'average the values over this time; by default 5m, or what suits the file',
      durationArgument,
    )
    .option('--missing <value>', 'a number or word that marks a missing value; repeatable', repeatedArgument)
    .addOption(onBadSample.choices(['stop', 'invalid']))
}

export async function readRecording(file: string, flags: RecordingFlags, io: Io): Promise<Recording> {
  const { readColumn } = await import('../../../sensing/coherence/index.ts')
  const read = await readColumn({ ...flags, file, rateHz: flags.rate }, io)
  const { column, times, values, isTimed, isDated, calendarColumn, warnings } = read
  if (calendarColumn !== undefined && flags.step === undefined)
    throw new CodedError(
      'E_INPUT_TIME',
      `the column ${calendarColumn} holds no complete dates, so the time between rows is unknown`,
      {
        hint: 'write dates as 2026-01-31 and months as 2026-01, or give the time between rows with --step, such as 1d',
      },
    )
  for (const warning of warnings) io.note(`warning: ${printable(warning)}`)
  const size = flags.step === undefined ? ' of 5 min' : ''
  if (!isTimed)
    io.note(`the recording has no times, so each row counts as one step${size}; see --time-column and --rate`)
  const givenMs = flags.step && 1000 * flags.step
  const stepMs = givenMs ?? (isTimed ? stepOf(times) : USUAL_STEP_MS)
  const timesMs = times.map((time) => time * (isTimed ? 1000 : stepMs))
  // Times are written with few digits, so a row that is a little early still counts for its own step.
  const slackMs = Math.min(stepMs, isTimed ? spacingOf(times) : stepMs) / 2
  const stepAt = (ms: number): number => Math.floor((ms - timesMs[0]! + slackMs) / stepMs)
  const length = stepAt(timesMs.at(-1)!) + 1
  if (length > MAX_STEPS)
    throw new CodedError('E_INVALID_INPUT', `the recording spans more than ${MAX_STEPS} steps`, {
      hint: 'give a longer --step',
    })
  const [sums, counts] = [new Float64Array(length), new Float64Array(length)]
  for (const [at, value] of values.entries()) {
    if (!Number.isFinite(value)) continue
    sums[stepAt(timesMs[at]!)]! += value
    counts[stepAt(timesMs[at]!)]! += 1
  }
  const msOf = (step: number): number =>
    stepMs % MONTH_MS === 0 ? monthsLater(timesMs[0]!, (step * stepMs) / MONTH_MS) : timesMs[0]! + step * stepMs
  const momentOf = (step: number): string => {
    if (!isTimed) return `row ${step + 1}`
    return isDated && msOf(step) < 8e15
      ? new Date(msOf(step)).toISOString().replace('.000', '')
      : `${Number((msOf(step) / 1000).toPrecision(9))} s`
  }
  return { column, stepMs, endMs: msOf(length), values: Array.from(sums, (sum, at) => sum / counts[at]!), momentOf }
}

/** The median time between rows. */
function spacingOf(times: readonly number[]): number {
  const spacings = Float64Array.from(times.slice(1), (time, at) => time - times[at]!).sort()
  return Number((1000 * (spacings[spacings.length >> 1] ?? 0)).toPrecision(6)) || USUAL_STEP_MS
}

function stepOf(times: readonly number[]): number {
  const [spacingMs, spanMs] = [spacingOf(times), 1000 * (times.at(-1)! - times[0]!)]
  // The median of months is 30 or 31 days, and such a step would drift through the calendar.
  const months = Math.round(spacingMs / MONTH_MS)
  const isMonthly = months > 0 && Math.abs(spacingMs - months * MONTH_MS) < 1.5 * DAY_MS
  const driftMs = spanMs - Math.round(spanMs / (months * MONTH_MS)) * months * MONTH_MS
  if (isMonthly && Math.abs(driftMs) < 4 * DAY_MS) return months * MONTH_MS
  if (spanMs >= ENOUGH_STEPS * USUAL_STEP_MS) return Math.max(spacingMs, USUAL_STEP_MS)
  return spacingMs * Math.max(1, Math.round(spanMs / spacingMs / SHORT_RECORDING_STEPS))
}

/** A day that the later month lacks becomes its last day. */
function monthsLater(ms: number, months: number): number {
  const date = new Date(ms)
  const day = date.getUTCDate()
  date.setUTCMonth(date.getUTCMonth() + months)
  return date.getUTCDate() === day ? date.getTime() : date.setUTCDate(0)
}

function rateArgument(text: string): number {
  const rate = parseRate(text) ?? Number(text)
  if (!(rate > 0 && rate < Infinity)) throw new InvalidArgumentError('Give a rate such as 50, 1/3600 or 1/h.')
  return rate
}
