// Chooses what a call of `coherence analyze` leaves open, from the beginning of its recording.
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { type Reading, median, TURN, wrap } from '../../phase/index.ts'
import { TableReader } from '../../inputs/index.ts'
import { readHeadTable, type Head } from './even.ts'
import { FrequencyMeter } from './frequency.ts'
import { need, type AnalyzeOptions } from './options.ts'
import { findRhythm, type Peak } from './spectrum.ts'

/** A window of so many blocks has 27 effective samples. A short recording gets the least that can lock. */
const WINDOW_BLOCKS = { usual: 50, least: 35 }
const MAX_TRIED_COLUMNS = 16
/** Of a peak and the rhythms below it, the slowest counts that can be followed for this share of the best one's time. */
const NEARLY_AS_WELL = 0.8
/** Gaps are filled for the spectrum, up to this many times the number of readings. */
const MAX_FILLED = 4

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

/** Of several columns, it takes the one with the clearest rhythm. @throws {CodedError} E_USAGE, E_INPUT_… */
export async function chooseForTable(options: AnalyzeOptions, head: Head): Promise<Chosen> {
  const { column, phaseColumn, timeColumn, rateHz, zone, where, missing } = options
  const [given, findsTime] = [column ?? phaseColumn, (rateHz ?? timeColumn) === undefined]
  let columns: { name: string; readings: Reading[] }[] = []
  const reader = new TableReader(
    {
      values: given === undefined ? undefined : [given],
      time: timeColumn,
      findsTime: rateHz === undefined,
      rateHz,
      zone,
      where,
      missing,
      onBadSample: 'invalid',
      ahead: Infinity,
    },
    {
      open: (names) => void (columns = names.slice(0, MAX_TRIED_COLUMNS).map((name) => ({ name, readings: [] }))),
      row(time, values) {
        for (const [at, { readings }] of columns.entries())
          readings.push({ time, value: values[at]!, valid: !Number.isNaN(values[at]) })
      },
      bad: () => undefined,
      warn: () => undefined,
    },
  )
  await readHeadTable(head, reader)
  if (!columns[0]?.readings.length) throw new CodedError('E_INPUT_EMPTY', `${options.file} holds no samples`)
  if (findsTime && reader.timeColumn === undefined)
    throw new CodedError('E_USAGE', `no column of ${options.file} is named like a time`, {
      hint: 'say when the samples are: --rate or --time-column',
    })
  const phases =
    given === undefined && options.block === undefined ? columns.find(({ name }) => /^phase$/i.test(name)) : undefined
  const ranked = columns.map((one) => ({
    ...one,
    share: columns.length > 1 ? (findPeak(one.readings)?.share ?? 0) : 0,
  }))
  const { name, readings } = phases ?? ranked.sort((a, b) => b.share - a.share)[0]!
  const input = {
    ...(given === undefined && { [phases ? 'phaseColumn' : 'column']: name }),
    ...(findsTime && { timeColumn: reader.timeColumn! }),
  }
  return { ...input, ...chooseForReadings({ ...options, ...input }, readings) }
}

/** Chooses the rhythm, the block and the window, as far as they are open. @throws {CodedError} E_USAGE */
export function chooseForReadings(options: AnalyzeOptions, readings: readonly Reading[]): Chosen {
  const { omega, phaseColumn, bandwidth = 1 } = options
  const stepS = measureStep(readings)
  need(stepS > 0, 'the recording is too short to choose from: give --period, --block and --tau')
  const found = lacksRhythm(options) ? 1 / findHz(options, readings, stepS) : undefined
  const periodS = found ?? options.periodS ?? (omega ? TURN / Math.abs(omega) : 0)
  const block =
    phaseColumn === undefined ? (options.block ?? Math.max(4, Math.ceil(periodS / stepS - 1e-9))) : undefined
  const blockS = Math.max(periodS, stepS * (block ?? 1)) / bandwidth
  const isShort = readings.length * stepS < 2 * WINDOW_BLOCKS.usual * blockS
  const tauMaxS = Number((WINDOW_BLOCKS[isShort ? 'least' : 'usual'] * blockS).toPrecision(3))
  return {
    ...(found !== undefined && { periodS: found }),
    ...(block !== undefined && options.block === undefined && { block }),
    ...(lacksWindow(options) && { tauMaxS }),
  }
}

function measureStep(readings: readonly Reading[]): number {
  const steps = readings.slice(1).map(({ time }, k) => time - readings[k]!.time)
  // Times with few digits make uneven steps, of which no single one is right.
  const usual = median(steps)
  const near = steps.filter((step) => step < 2.5 * usual)
  return near.reduce((sum, step) => sum + step, 0) / near.length
}

/** The spectrum tells the rhythm, and following it tells its mean frequency. */
function findHz({ file, phaseColumn }: AnalyzeOptions, readings: readonly Reading[], stepS: number): number {
  const arePhases = phaseColumn !== undefined
  const paces = arePhases
    ? [median(readings.slice(1).flatMap(({ value }, k) => wrap((value - readings[k]!.value) / TURN) || []))]
    : (findPeak(readings)?.paces ?? [])
  const hint = 'say the rhythm to look for: --omega or --period'
  if (!(paces[0]! > 0)) throw new CodedError('E_USAGE', `no rhythm stands out in the beginning of ${file}`, { hint })
  const followed = paces.map((pace) => {
    const meter = new FrequencyMeter((TURN * pace) / stepS, arePhases)
    meter.add(readings)
    return meter.result ?? { hz: pace / stepS, knownShare: 0 }
  })
  const best = Math.max(...followed.map(({ knownShare }) => knownShare))
  return followed.find(({ knownShare }) => knownShare >= NEARLY_AS_WELL * best)!.hz
}

/** Interpolates the readings to even times first. */
function findPeak(all: readonly Reading[]): Peak | undefined {
  const [stepS, readings] = [measureStep(all), all.filter(({ valid }) => valid)]
  if (readings.length < 2 || !(stepS > 0)) return undefined
  const fromS = readings[0]!.time
  const length = Math.min(MAX_FILLED * readings.length, Math.round((readings.at(-1)!.time - fromS) / stepS) + 1)
  let next = 1
  const even = Float64Array.from({ length }, (_, k) => {
    const time = fromS + k * stepS
    while (next < readings.length - 1 && readings[next]!.time < time) next += 1
    const [a, b] = [readings[next - 1]!, readings[next]!]
    return a.value + ((b.value - a.value) * (time - a.time)) / (b.time - a.time) || 0
  })
  return findRhythm(even)
}
