// Chooses what a call of `coherence analyze` leaves open, from the beginning of its recording.
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { type Reading, median, TURN, wrap } from '../../phase/index.ts'
import { isTimeName, TableReader } from '../../inputs/index.ts'
import { evenStep, readHeadTable, type Head } from './even.ts'
import { FrequencyMeter } from './frequency.ts'
import { need, type AnalyzeOptions } from './options.ts'
import { findRhythm, findSteadyPace } from './spectrum.ts'

/** A window of so many blocks has 27 effective samples. A short recording gets the least that can lock, and uneven times need a margin. */
const WINDOW_BLOCKS = { usual: 50, least: 35, uneven: 40 }
const MAX_TRIED_COLUMNS = 16
/** Of a peak and the rhythms below it, the slowest counts that can be followed for this share of the best one's time. */
const NEARLY_AS_WELL = 0.8
/** Gaps are filled for the spectrum, up to this many times the number of readings. */
const MAX_FILLED = 4
/** Following a rhythm for fewer cycles than this tells its frequency less exactly than the spectrum does. */
const MIN_FOLLOWED_CYCLES = 32
/** With gaps in the following, the mean frequency is less exact than the peak of a steady rhythm. */
const WELL_FOLLOWED = 0.99
/** A block may fall short of a cycle by this share, which is half of what its check allows. */
const CYCLE_SLACK = 5e-4

/** The part of the recording that was searched shows no rhythm. */
export class NoRhythm extends CodedError {}

/** What the analysis has chosen because no flag said it. Each key is an option. */
export type Chosen = Partial<Record<'column' | 'phaseColumn' | 'timeColumn', string>> &
  Partial<Record<'periodS' | 'block' | 'tauMaxS', number>>

export function lacksRhythm({ omega, periodS, form, referenceColumn, phaseColumn }: AnalyzeOptions): boolean {
  return (omega ?? periodS ?? referenceColumn) === undefined && (form !== 'auto' || phaseColumn === undefined)
}

export function lacksWindow({ tauS, tauMaxS, window }: AnalyzeOptions): boolean {
  return (tauS ?? tauMaxS ?? window) === undefined
}

/** Whether a table cannot be analysed with these options alone. */
export function isIncomplete(options: AnalyzeOptions): boolean {
  const { column, phaseColumn, block, rateHz, timeColumn, form } = options
  const lacksInput = (phaseColumn ?? (column && block)) === undefined || (rateHz ?? timeColumn) === undefined
  return lacksInput || lacksWindow(options) || (form !== 'auto' && lacksRhythm(options))
}

interface Candidate {
  readonly name: string
  /** NaN is a missing value. */
  readonly values: number[]
  /** The error of its first cell that cannot be read. */
  fault?: CodedError
}

interface Table {
  readonly times: number[]
  columns: Candidate[]
  timeColumn?: string | undefined
  /** The error of the first line that cannot be read. */
  fault?: CodedError
  readonly warnings: string[]
}

/** Of several columns, it takes the one with the clearest rhythm. @throws {CodedError} E_USAGE, E_INPUT_… */
export async function chooseForTable(options: AnalyzeOptions, head: Head): Promise<Chosen> {
  const { file, column, phaseColumn, timeColumn, rateHz } = options
  const { times, columns, fault, warnings, ...table } = await readCandidates(options, head)
  // The analysis would stop at this line anyway, and a choice without such lines could fail for a false reason.
  if (fault !== undefined) throw fault
  if (times.length === 0) throw new CodedError('E_INPUT_EMPTY', `${file} holds no samples`)
  if (columns.length === 0) throw new CodedError('E_INPUT_EMPTY', `${file} holds no column of numbers beside its times`)
  const [isGiven, findsTime] = [(column ?? phaseColumn) !== undefined, (rateHz ?? timeColumn) === undefined]
  if (findsTime && table.timeColumn === undefined) {
    const parts = columns.map(({ name }) => name).filter(isTimeName)
    const problem =
      parts.length > 0
        ? `${file} has no whole date with a year in ${parts.join(', ')}`
        : `no column of ${file} is named like a time`
    throw new CodedError('E_USAGE', problem, {
      hint: 'the times of the samples are unknown: give --rate or --time-column',
    })
  }
  const phases = isGiven || options.block !== undefined ? undefined : columns.find(({ name }) => /^phase$/i.test(name))
  const { name, values, ...best } = phases ?? chooseColumn(times, columns)
  if (best.fault !== undefined) throw best.fault
  const input = {
    ...(!isGiven && { [phases ? 'phaseColumn' : 'column']: name }),
    ...(findsTime && { timeColumn: table.timeColumn! }),
  }
  const placeholder = warnings.find((text) => text.includes('--missing'))
  return { ...input, ...chooseForReadings({ ...options, ...input }, readingsOf(times, values), placeholder) }
}

async function readCandidates(options: AnalyzeOptions, head: Head): Promise<Table> {
  const { column, phaseColumn, timeColumn: time, rateHz, zone, where, missing, onBadSample } = options
  const given = column ?? phaseColumn
  const table: Table = { times: [], columns: [], warnings: [] }
  const how = { findsTime: rateHz === undefined, onBadSample: 'invalid', ahead: Infinity } as const
  const reader = new TableReader(
    { ...how, values: given === undefined ? undefined : [given], time, rateHz, zone, where, missing },
    {
      open: (names) => void (table.columns = names.map((name) => ({ name, values: [] }))),
      row(at, values) {
        table.times.push(at)
        for (const [k, one] of table.columns.entries()) one.values.push(values[k]!)
      },
      bad(error, _, k) {
        if (onBadSample !== 'invalid') (k === undefined ? table : table.columns[k]!).fault ??= error
      },
      warn: (text) => void table.warnings.push(text),
    },
  )
  await readHeadTable(head, reader)
  return { ...table, timeColumn: reader.timeColumn }
}

/** A column that can be read to its end comes before one that cannot, and a counter of hours or months comes last. */
function chooseColumn(times: readonly number[], columns: readonly Candidate[]): Candidate {
  const measured = columns.filter(({ name, values }) => !isTimeName(name) && values.some(Number.isFinite))
  if (measured.length < 2) return measured[0] ?? columns[0]!
  const stepS = measureStep(times)
  const ranked = measured.slice(0, MAX_TRIED_COLUMNS).map((one) => {
    const share = findRhythm(interpolate(readingsOf(times, one.values), stepS))?.share ?? 0
    return { one, rank: share + Number(share > 0) + Number(one.fault === undefined) * (share > 0 ? 1 : 0.5) }
  })
  return ranked.sort((a, b) => b.rank - a.rank)[0]!.one
}

function readingsOf(times: readonly number[], values: readonly number[]): Reading[] {
  return values.map((value, k) => ({ time: times[k]!, value, valid: !Number.isNaN(value) }))
}

/** Chooses the rhythm, the block and the window, as far as they are open. @throws {CodedError} E_USAGE */
export function chooseForReadings(options: AnalyzeOptions, readings: readonly Reading[], advice?: string): Chosen {
  const { omega, phaseColumn, bandwidth = 1 } = options
  const times = readings.map(({ time }) => time)
  const stepS = measureStep(times)
  need(stepS > 0, 'the recording is too short to choose from: give --period, --block and --tau')
  const found = lacksRhythm(options) ? 1 / findHz(options, readings, stepS, advice) : undefined
  const periodS = found ?? options.periodS ?? (omega ? TURN / Math.abs(omega) : 0)
  // Blocks of uneven times are counted, so short gaps such as weekends make them longer.
  const evenS = evenStep(times)
  const paceS = evenS ?? measureStep(times, periodS / 2)
  const perCycle = Math.max(4, evenS ? Math.ceil((periodS / paceS) * (1 - CYCLE_SLACK)) : Math.round(periodS / paceS))
  const block = phaseColumn === undefined ? (options.block ?? perCycle) : undefined
  const blockS = Math.max(periodS, paceS * (block ?? 1)) / bandwidth
  const isShort = readings.length * paceS < 2 * WINDOW_BLOCKS.usual * blockS
  const tauMaxS = Number((WINDOW_BLOCKS[!isShort ? 'usual' : evenS ? 'least' : 'uneven'] * blockS).toPrecision(3))
  return {
    ...(found !== undefined && { periodS: found }),
    ...(block !== undefined && options.block === undefined && { block }),
    ...(lacksWindow(options) && { tauMaxS }),
  }
}

/** @param longestS - gaps up to this length count as steps */
function measureStep(times: readonly number[], longestS = 0): number {
  const steps = times.slice(1).map((time, k) => time - times[k]!)
  // Times with few digits make uneven steps, of which no single one is right.
  const limit = Math.max(longestS, 2.5 * median(steps))
  const near = steps.filter((step) => step < limit)
  return near.reduce((sum, step) => sum + step, 0) / near.length
}

/** The spectrum tells the rhythm, and following it tells its mean frequency. */
function findHz(
  { file, phaseColumn }: AnalyzeOptions,
  readings: readonly Reading[],
  stepS: number,
  advice?: string,
): number {
  const arePhases = phaseColumn !== undefined
  const even = interpolate(arePhases ? [] : readings, stepS)
  const paces = arePhases
    ? [median(readings.slice(1).flatMap(({ value }, k) => wrap((value - readings[k]!.value) / TURN) || []))]
    : (findRhythm(even)?.paces ?? [])
  const hint = advice ?? 'the rhythm to look for is missing: give --omega or --period'
  if (!(paces[0]! > 0))
    throw new NoRhythm('E_USAGE', `no rhythm stands out in ${file}; one must repeat at least four times`, { hint })
  if (!arePhases && paces[0]! * even.length < MIN_FOLLOWED_CYCLES) return paces[0]! / stepS
  const followed = paces.map((pace) => {
    const meter = new FrequencyMeter((TURN * pace) / stepS, arePhases)
    meter.add(readings)
    return meter.result ?? { hz: pace / stepS, knownShare: 0 }
  })
  const best = Math.max(...followed.map(({ knownShare }) => knownShare))
  const { hz, knownShare } = followed.find((one) => one.knownShare >= NEARLY_AS_WELL * best)!
  const steady = arePhases || knownShare >= WELL_FOLLOWED ? undefined : findSteadyPace(even, hz * stepS)
  return steady === undefined ? hz : steady / stepS
}

/** Gives the values at even times, as a spectrum needs them. */
function interpolate(all: readonly Reading[], stepS: number): Float64Array {
  const readings = all.filter(({ valid }) => valid)
  if (readings.length < 2 || !(stepS > 0)) return new Float64Array()
  const fromS = readings[0]!.time
  const length = Math.min(MAX_FILLED * readings.length, Math.round((readings.at(-1)!.time - fromS) / stepS) + 1)
  let next = 1
  return Float64Array.from({ length }, (_, k) => {
    const time = fromS + k * stepS
    while (next < readings.length - 1 && readings[next]!.time < time) next += 1
    const [a, b] = [readings[next - 1]!, readings[next]!]
    return a.value + ((b.value - a.value) * (time - a.time)) / (b.time - a.time) || 0
  })
}
