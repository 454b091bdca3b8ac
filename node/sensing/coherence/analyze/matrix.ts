import { pipe } from 'it-pipe'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import {
  magnitudeSquared,
  MIN_EFFECTIVE_SAMPLES,
  type BlockState,
  blockStep,
  createBlocks,
  kernelSource,
  UnitPhasors,
  falseAlarm,
} from '../../phase/index.ts'
import { type IngestDeps, lineBytes, bytes, FILE_AHEAD, TableReader, until, type Wav } from '../../inputs/index.ts'
import { readEdfHeader } from './edf.ts'
import { edfTable } from './edf-table.ts'
import { type AnalyzeOptions, isOne, need } from './options.ts'
import { PairSums } from './pair-sums.ts'
import { analyzeByFormat, chooseWavTiming } from './wav-input.ts'

/** Memory and time grow with the number of pairs, which is 130 816 at this limit. */
export const MAX_COLUMNS = 512
/** The limit on readings in the blocks of all columns, because memory also grows with them. */
export const MAX_BLOCK_READINGS = 2 ** 22
// If neighbouring rows are this similar, they are not independent, and N_eff is not the number of rows.
const SMOOTH = 0.5

/** Which columns to compare, and how. */
export interface MatrixOptions extends Pick<
  AnalyzeOptions,
  | 'file'
  | 'zone'
  | 'where'
  | 'block'
  | 'rateHz'
  | 'timeColumn'
  | 'omega'
  | 'periodS'
  | 'bandwidth'
  | 'onBadSample'
  | 'missing'
> {
  /** raw real samples, with `block` */
  readonly columns?: readonly string[] | undefined
  /** phases, rad */
  readonly phaseColumns?: readonly string[] | undefined
  /** every column of numbers: raw with `block`, phases without */
  readonly matrix?: boolean | undefined
}

/** The phase locking between two columns. */
export interface Pair {
  readonly columns: readonly [string, string]
  /** mean of conj(u_first)·u_second; its angle is how far the second is ahead */
  readonly t: readonly [number, number]
  readonly magnitudeSquared: number
  /** bound on the probability that noise alone shows such a |T|² in any of the pairs */
  readonly falseAlarm: number
}

/** The document of `coherence analyze --json` for many columns. */
export interface MatrixResult {
  /** how the recording is written */
  readonly input: string
  /** rows taken, bad ones included */
  readonly samples: number
  /** phases compared in each pair: Goertzel blocks, or as many as samples when the input is phases */
  readonly blocks: number
  /** rad/s; null when the input is phases */
  readonly omega: number | null
  readonly nEff: number
  readonly columns: readonly string[]
  /** |T|² by rows, in the order of `columns`; the diagonal is 1 unless the column has gaps */
  readonly matrix: readonly (readonly number[])[]
  /** strongest first */
  readonly pairs: readonly Pair[]
  readonly warnings: readonly string[]
}

/**
 * Compares every pair of columns of a recording (docs/internals/coherence.md, "Many columns"). Reads it once, row by row.
 *
 * @throws CodedError E_USAGE, E_SIGNAL_CONFIG, E_WINDOW_UNDER_CYCLE for options that cannot work; E_MATRIX_SIZE for too
 *   much at once; E_INPUT_… for bad input, with its line; E_INPUT_EMPTY when there was nothing to compare
 */
export async function analyzeMatrix(options: MatrixOptions, deps: IngestDeps): Promise<MatrixResult> {
  return analyzeByFormat(options, deps, { wav: analyzeWav, other: analyzeEdfOrTable })
}

async function analyzeWav(given: MatrixOptions, deps: IngestDeps, wav: Wav): Promise<MatrixResult> {
  const { channels } = wav.header
  need(given.phaseColumns === undefined, 'a WAV file holds no phases: use --columns')
  need(channels > 1, `a matrix needs two channels, and ${wav.name} has one`)
  const options = { ...given, ...chooseWavTiming(wav, given) }
  const omega = checkedOmega(options)!
  const names = given.columns ?? Array.from({ length: channels }, (_, at) => `${at + 1}`)
  checkSize(names, options)
  const units = new UnitPhasors(await (deps.kernels ?? kernelSource())())
  try {
    const sums = new PairSums(names.length, units)
    const run: Run = { options, omega, names, unclear: [], samples: 0, bad: 0, sums, warnings: [] }
    const [take, row] = [blockwise(run, omega, units), new Float64Array(names.length)]
    for await (const block of wav.read(names.map((name) => wav.findChannel(name)))) {
      for (const k of block[0]!.keys()) {
        for (let c = 0; c < row.length; c++) row[c] = block[c]![k]!
        take(run.samples++ / options.rateHz, row)
      }
    }
    return resultOf(run, wav.header.text)
  } finally {
    units.free()
  }
}

async function analyzeEdfOrTable(options: MatrixOptions, deps: IngestDeps): Promise<MatrixResult> {
  const edf = options.file === '-' ? undefined : await readEdfHeader(options.file)
  if (edf === undefined) return analyzeTable(options, deps)
  const { columns, phaseColumns, matrix, block, omega, periodS } = options
  need(isOne(columns, phaseColumns, matrix), 'choose the columns with one of --columns, --phase-columns and --matrix')
  const isRaw = phaseColumns === undefined && (columns ?? block ?? omega ?? periodS) !== undefined
  const table = edfTable(edf, columns ?? phaseColumns, isRaw, options)
  const named = { matrix: undefined, [isRaw ? 'columns' : 'phaseColumns']: table.names }
  return table.described(
    await analyzeTable({ ...options, ...table.options, ...named }, { ...deps, stdin: table.stdin }),
  )
}

async function analyzeTable(options: MatrixOptions, deps: IngestDeps): Promise<MatrixResult> {
  const omega = checkedOmega(options)
  const { file } = options
  const { kernels = kernelSource(), stdin = process.stdin, signal } = deps
  const units = new UnitPhasors(await kernels())
  const warnings: string[] = []
  const run: Run = {
    options,
    omega,
    names: [],
    unclear: [],
    samples: 0,
    bad: 0,
    sums: new PairSums(0, units),
    warnings,
  }
  let take = (_time: number, values: Float64Array) => run.sums.add(values)
  const reader = new TableReader(tableOptions(options), {
    open(names, unclear) {
      checkSize(names, options)
      Object.assign(run, { names, unclear, sums: new PairSums(names.length, units) })
      if (omega !== null) take = blockwise(run, omega, units)
    },
    row(time, values) {
      run.samples += 1
      take(time, values)
    },
    bad: () => void (run.bad += 1),
    warn: (text) => void warnings.push(text),
  })
  try {
    for await (const some of pipe(until(file === '-' ? stdin : bytes(file), signal), lineBytes())) reader.take(some)
    signal.throwIfAborted()
    reader.end()
    return resultOf(run, reader.form)
  } finally {
    units.free()
  }
}

function tableOptions(options: MatrixOptions) {
  const { columns, phaseColumns, timeColumn, zone, where, rateHz, onBadSample, missing, block } = options
  return {
    values: columns ?? phaseColumns,
    time: timeColumn,
    zone,
    where,
    rateHz,
    onBadSample,
    missing,
    isRaw: block !== undefined,
    ahead: FILE_AHEAD,
  }
}

interface Run {
  readonly options: MatrixOptions
  readonly omega: number | null
  names: readonly string[]
  unclear: readonly string[]
  samples: number
  bad: number
  sums: PairSums
  readonly warnings: string[]
}

/** @returns null for phases, which are compared with each other and not with an oscillator */
function checkedOmega(options: MatrixOptions): number | null {
  const { columns, phaseColumns, matrix, block, rateHz, timeColumn, omega, periodS, bandwidth = 1 } = options
  need(isOne(columns, phaseColumns, matrix), 'choose the columns with one of --columns, --phase-columns and --matrix')
  need(columns === undefined || block !== undefined, '--columns takes raw samples and needs --block')
  need(phaseColumns === undefined || block === undefined, '--block takes raw samples: name them with --columns')
  const named = columns ?? phaseColumns
  need(named === undefined || named.length > 1, 'name two columns or more')
  need(named === undefined || new Set(named).size === named.length, 'name each column once')
  need(rateHz === undefined || timeColumn === undefined, 'give --rate or --time-column, not both')
  need(bandwidth > 0 && bandwidth <= 1, '--bandwidth is a part of the band: above 0, at most 1')
  if (block === undefined) {
    need(omega === undefined && periodS === undefined, '--omega and --period need raw samples and --block')
    return null
  }
  need(isOne(rateHz, timeColumn), 'the times of the samples are unknown: give --rate or --time-column')
  need(isOne(omega, periodS), 'the rhythm to look for is missing: give --omega or --period')
  return omega ?? (2 * Math.PI) / (periodS ?? 1)
}

function checkSize({ length }: readonly string[], { file, block = 0 }: MatrixOptions): void {
  if (length < 2) {
    const found = `${file} has ${length === 0 ? 'no column' : 'one column'} of numbers in its first row`
    throw new CodedError('E_INPUT_COLUMN', found, {
      hint: 'a matrix needs at least two columns; name them with --columns',
    })
  }
  if (length > MAX_COLUMNS) {
    throw new CodedError('E_MATRIX_SIZE', `${length} columns are too many; a matrix can have at most ${MAX_COLUMNS}`, {
      hint: 'name fewer with --columns or --phase-columns',
    })
  }
  if (length * block > MAX_BLOCK_READINGS) {
    const most = Math.floor(MAX_BLOCK_READINGS / length)
    throw new CodedError('E_MATRIX_SIZE', `blocks of ${block} readings are too long for ${length} columns`, {
      hint: `give --block ${most} or less, or name fewer columns`,
    })
  }
}

/** Raw samples become one phase a block. All columns have the same times, so their blocks close together. */
function blockwise({ options, names, sums }: Run, omega: number, units: UnitPhasors): typeof take {
  const { block = 2, rateHz } = options
  const step = rateHz === undefined ? undefined : 1 / rateHz
  const blocks: BlockState[] = names.map(() => createBlocks({ omega, block, step }))
  const phases = [new Float64Array(names.length), new Float64Array(names.length)]
  function take(time: number, values: Float64Array): void {
    let closed = 0
    for (const [c, state] of blocks.entries()) {
      const value = values[c] ?? NaN
      const samples = blockStep(state, { time, value, valid: !Number.isNaN(value) }, units)
      for (const [k, { re, im, valid }] of samples.entries()) phases[k]![c] = valid ? Math.atan2(im, re) : NaN
      closed = samples.length
    }
    for (const row of phases.slice(0, closed)) sums.add(row)
  }
  return take
}

function resultOf(run: Run, input: string): MatrixResult {
  const { options, omega, names, samples, sums } = run
  if (sums.rows === 0) {
    const found = samples === 0 ? 'no samples after the header' : `${samples} samples, less than one block`
    throw new CodedError('E_INPUT_EMPTY', `${options.file} holds ${found}`, { hint: 'check the file and --block' })
  }
  const nEff = sums.rows * (options.bandwidth ?? 1)
  const count = (names.length * (names.length - 1)) / 2
  const pairs = names.flatMap((first, a) =>
    names.slice(a + 1).map((second, k): Pair => {
      const t = sums.pair(a, a + 1 + k)
      const power = magnitudeSquared(t)
      // Bonferroni bound: however the pairs are related, the chance of any false alarm is at most the sum over all
      // pairs.
      const alarm = Math.min(1, count * falseAlarm(nEff, power))
      return { columns: [first, second], t: [t.re, t.im], magnitudeSquared: power, falseAlarm: alarm }
    }),
  )
  return {
    input,
    samples,
    blocks: sums.rows,
    omega,
    nEff,
    columns: names,
    matrix: names.map((_, a) => names.map((__, b) => magnitudeSquared(sums.pair(a, b)))),
    pairs: pairs.toSorted((a, b) => b.magnitudeSquared - a.magnitudeSquared),
    warnings: warningsOf(run),
  }
}

function warningsOf({ options, omega, names, unclear, bad, sums, warnings }: Run): string[] {
  if (unclear.length > 0) {
    warnings.push(
      `these columns were left out, because their first row is empty: ${unclear.join(', ')}; name the columns to include them`,
    )
  }
  const smooth = names.filter((_, column) => sums.smoothness(column) > SMOOTH).length
  // A few rows can look alike by chance.
  const isTelling = omega === null && options.bandwidth === undefined && sums.rows >= MIN_EFFECTIVE_SAMPLES
  if (isTelling && smooth > 1) {
    warnings.push(
      'neighbouring phases are alike, as after a filter, so the false alarms are too small; ' +
        'give --bandwidth, the width of the filter in Hz divided by the samples per second',
    )
  }
  if (bad > 0) warnings.push(`${bad} bad cells or lines were taken as missing`)
  return warnings
}
