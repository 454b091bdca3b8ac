import { stat } from 'node:fs/promises'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import {
  magnitudeSquared,
  MIN_EFFECTIVE_SAMPLES,
  falseAlarm,
  createTransducer,
  step,
  type TransducerState,
  type Reading,
} from '../../phase/index.ts'
import {
  type SignalConfig,
  type IngestDeps,
  type IngestEvent,
  createIngest,
  signalOmega,
  FILE_AHEAD,
  until,
  type Wav,
} from '../../inputs/index.ts'
import {
  chooseForReadings,
  chooseForTable,
  isIncomplete,
  lacksRhythm,
  lacksWindow,
  NoRhythm,
  type Chosen,
} from './choose.ts'
import { readEdfHeader } from './edf.ts'
import { edfTable } from './edf-table.ts'
import { evenRate, headOf, isEven, readHead } from './even.ts'
import { FrequencyMeter, type RecordedFrequency } from './frequency.ts'
import { need, signalOf, transducerOf, type AnalyzeOptions } from './options.ts'
import {
  countNeededBlocks,
  createTrace,
  finish,
  MAX_INTERVALS,
  MAX_POINTS,
  note,
  type SeriesPoint,
  type Trace,
} from './trace.ts'
import { analyzeByFormat, chooseWavTiming, readWavChannel } from './wav-input.ts'

export type { AnalyzeOptions } from './options.ts'
export type { SeriesPoint } from './trace.ts'

/** The rhythm of a WAV file is chosen from this many samples. */
const HEAD_SAMPLES = 2 ** 20
/** So much of a table is searched if its beginning shows no rhythm. */
const LONG_HEAD_BYTES = 2 ** 25
/** Following the frequency costs more than all the rest, so a larger table gets it only if something was left to choose. */
const MAX_FOLLOWED_BYTES = 2 ** 22

type Deps = IngestDeps & { readonly followsFrequency?: boolean }

/** The document of `coherence analyze --json`. */
export interface AnalysisResult {
  /** how the recording is written */
  readonly input: string
  /** readings taken, bad ones included */
  readonly samples: number
  /** phasors integrated: Goertzel blocks, or as many as samples when the input is phases */
  readonly blocks: number
  /** rad/s */
  readonly omega: number
  /** seconds; null for a boxcar */
  readonly tau: number | null
  readonly nEff: number
  /** bound on the probability that noise alone shows |T|² ≥ threshold with this N_eff */
  readonly falseAlarm: number
  /** T after the last sample */
  readonly t: readonly [number, number]
  readonly magnitudeSquared: number
  readonly threshold: number
  readonly collapsed: boolean
  /** Present if the recording is too short to tell. A lock needs at least this many blocks. */
  readonly blocksNeeded?: number
  /** seconds, of the sample (of a block: its first reading) that first closed the latch; null for never */
  readonly firstCollapse: number | null
  /** [from, to] in seconds: the sample that closed the latch, the one that opened it or the last */
  readonly intervals: readonly (readonly [number, number])[]
  readonly series: readonly SeriesPoint[]
  readonly warnings: readonly string[]
  /** Null if no rhythm near `omega` could be followed, and absent if that was not tried. */
  readonly frequency?: RecordedFrequency | null
  readonly chosen?: Chosen
}

/**
 * Runs the operator over a recording (docs/internals/coherence.md §1–6). A window under 18 effective samples is not refused here
 * but analysed with a warning, and never reported as phase-locked.
 *
 * @throws CodedError E_USAGE, E_SIGNAL_CONFIG, E_TRANSDUCER_CONFIG, E_WINDOW_UNDER_CYCLE for options that
 *   cannot work; E_INPUT_… for bad input, with its line; E_INPUT_EMPTY when no sample of T came of it
 */
export async function analyze(options: AnalyzeOptions, deps: IngestDeps): Promise<AnalysisResult> {
  return analyzeByFormat(options, deps, { wav: analyzeWav, other: analyzeEdfOrTable })
}

async function analyzeWav(options: AnalyzeOptions, deps: IngestDeps, wav: Wav): Promise<AnalysisResult> {
  const [{ column = '1', phaseColumn, referenceColumn }, { channels }] = [options, wav.header]
  need((phaseColumn ?? referenceColumn) === undefined, 'a WAV file holds no phases: use --column or --columns')
  const rest = readWavChannel(wav, wav.findChannel(column))
  const chunks: Reading[][] = []
  const isOpen = lacksRhythm(options) || lacksWindow(options)
  for (
    let count = 0, next;
    isOpen && count < HEAD_SAMPLES && !(next = await rest.next()).done;
    count += next.value.length
  )
    chunks.push(next.value)
  if (isOpen && chunks.flat().length === 0) throw emptyInput(options, 0)
  const chosen = isOpen ? chooseForReadings(options, chunks.flat()) : undefined
  const all = { ...options, ...chosen, column }
  const more = { readings: replayed(chunks, rest), followsFrequency: true }
  const result = {
    ...(await analyzeTable({ ...all, ...chooseWavTiming(wav, all) }, { ...deps, ...more })),
    ...(chosen && { chosen }),
  }
  if (channels === 1 || options.column !== undefined) return result
  return { ...result, warnings: [`channel 1 of ${channels} was read; --column chooses another`, ...result.warnings] }
}

async function analyzeEdfOrTable(options: AnalyzeOptions, deps: IngestDeps): Promise<AnalysisResult> {
  const edf = options.file === '-' ? undefined : await readEdfHeader(options.file)
  if (edf === undefined) {
    const size =
      options.file === '-'
        ? Infinity
        : await stat(options.file).then(
            (info) => info.size,
            () => 0,
          )
    return completeAndAnalyze(options, { ...deps, followsFrequency: size <= MAX_FOLLOWED_BYTES })
  }
  const { phaseColumn, referenceColumn, column = phaseColumn === undefined ? '1' : undefined } = options
  need(column === undefined || phaseColumn === undefined, 'give --column or --phase-column, not both')
  const wanted = [column ?? phaseColumn!, ...(referenceColumn === undefined ? [] : [referenceColumn])]
  const isOpen = lacksRhythm(options) && options.block === undefined
  const table = edfTable(
    edf,
    wanted,
    column !== undefined,
    isOpen && column !== undefined ? { ...options, block: 4 } : options,
  )
  const [name, reference] = table.names
  const columns = { [column === undefined ? 'phaseColumn' : 'column']: name, referenceColumn: reference }
  const all = { ...options, ...table.options, ...columns, ...(isOpen && { block: undefined }) }
  const result = await completeAndAnalyze(all, { ...deps, stdin: table.stdin, followsFrequency: true })
  const isChosen = (options.column ?? phaseColumn) === undefined
  return table.described(isChosen ? { ...result, chosen: { column: name!, ...result.chosen } } : result)
}

/** A call that says enough is analysed as it stands. */
async function completeAndAnalyze(options: AnalyzeOptions, deps: Deps): Promise<AnalysisResult> {
  if (!isIncomplete(options)) return analyzeTable(options, deps)
  const live = options.file === '-' ? until(deps.stdin ?? process.stdin, deps.signal) : undefined
  let head = live === undefined ? await headOf(options.file) : await readHead(live)
  deps.signal.throwIfAborted()
  const chosen = await chooseForTable(options, head).catch(async (error: unknown) => {
    if (!(error instanceof NoRhythm) || head.isAll) throw error
    const more = await (live === undefined ? headOf(options.file, LONG_HEAD_BYTES) : readHead(live, LONG_HEAD_BYTES))
    head = live === undefined ? more : { ...more, chunks: [...head.chunks, ...more.chunks] }
    deps.signal.throwIfAborted()
    return chooseForTable(options, head)
  })
  const rest = { ...deps, ...(live && { stdin: replayed(head.chunks, live) }), followsFrequency: true }
  return { ...(await analyzeTable({ ...options, ...chosen }, rest)), chosen }
}

async function analyzeTable(options: AnalyzeOptions, deps: Deps): Promise<AnalysisResult> {
  const signal = signalOf(options)
  transducerOf(options, signal, signalOmega(signal))
  if (signal.time_column === undefined) return run(options, signal, deps)
  const { source, path = '' } = signal
  const live = until(deps.stdin ?? process.stdin, deps.signal)
  const head = source === 'stdin' ? await readHead(live) : await headOf(path)
  const stdin = source === 'stdin' ? replayed(head.chunks, live) : undefined
  // The rest of a stream may be unevenly spaced, and a stream cannot be read again.
  const rate = source === 'stdin' && !head.isAll ? undefined : await evenRate(head, options)
  const rest = { ...deps, ...(stdin === undefined ? {} : { stdin }) }
  if (rate === undefined) return run(options, signal, rest)
  const onElapsed = (elapsed: number) => {
    if (elapsed < Infinity && !isEven(elapsed, 1 / rate)) throw new UnevenTimes()
  }
  try {
    return await run(options, { ...signal, rate_hz: rate }, { ...rest, onElapsed })
  } catch (error) {
    if (error instanceof UnevenTimes) return run(options, signal, rest)
    throw error
  }
}

/** Thrown when a recording's times start evenly spaced and become uneven later. */
class UnevenTimes extends Error {}

async function* replayed<Chunk>(chunks: readonly Chunk[], rest: AsyncIterator<Chunk>): AsyncGenerator<Chunk> {
  yield* chunks
  for (let next = await rest.next(); next.done !== true; next = await rest.next()) yield next.value
}

async function run(options: AnalyzeOptions, signal: SignalConfig, deps: Deps): Promise<AnalysisResult> {
  const omega = signalOmega(signal)
  let state = createTransducer(transducerOf(options, signal, omega))
  const trace = createTrace(options.every)
  const heard: IngestSummary = { input: '', samples: 0, bad: 0, silent: 0, warnings: [] }
  const onEvent = (event: IngestEvent) => {
    hear(heard, event)
    deps.onEvent?.(event)
  }
  const meter = deps.followsFrequency && omega > 0 ? new FrequencyMeter(omega, options.block === undefined) : undefined
  const following = meter && { onReadings: (readings: readonly Reading[]) => meter.add(readings) }
  for await (const batch of createIngest(signal, {
    ahead: FILE_AHEAD,
    stretchesBlocks: true,
    ...deps,
    onEvent,
    ...following,
  })) {
    for (const sample of batch) {
      if (!sample.valid) heard.silent += 1
      state = step(state, sample)
      note(trace, state)
    }
  }
  deps.signal.throwIfAborted()
  finish(trace, state)
  if (state.count === 0) throw emptyInput(options, heard.samples)
  const result = resultOf({ state, trace, omega, heard, isRaw: options.block !== undefined })
  return meter === undefined ? result : { ...result, frequency: meter.result }
}

function hear(heard: IngestSummary, event: IngestEvent): void {
  if (event.type === 'input') heard.input = event.text
  if (event.type === 'end') heard.samples = event.readings
  if (event.type === 'bad-sample') heard.bad += 1
  if (event.type === 'warning') heard.warnings.push(event.text)
}

function emptyInput(options: AnalyzeOptions, samples: number): CodedError {
  const found =
    samples === 0 ? 'no samples after the header' : `${samples} samples, less than one block of ${options.block}`
  return new CodedError('E_INPUT_EMPTY', `${options.file} holds ${found}`, {
    hint:
      samples === 0
        ? 'check the file'
        : 'it is too short to tell, because a block spans a cycle or more; check the rhythm and the file',
  })
}

/** What the ingest reported in addition to the samples. */
interface IngestSummary {
  input: string
  samples: number
  bad: number
  /** samples without a phase */
  silent: number
  readonly warnings: string[]
}

interface Run {
  readonly state: TransducerState
  readonly trace: Trace
  readonly omega: number
  readonly heard: IngestSummary
  readonly isRaw: boolean
}

function resultOf(run: Run): AnalysisResult {
  const { state, trace, heard, omega } = run
  const { threshold } = state.params.latch
  const blocksNeeded = countNeededBlocks(trace, state)
  return {
    input: heard.input,
    samples: heard.samples,
    blocks: state.count,
    omega,
    tau: state.params.tau ?? null,
    nEff: state.nEff,
    falseAlarm: falseAlarm(state.nEff, threshold),
    t: [state.t.re, state.t.im],
    magnitudeSquared: magnitudeSquared(state.t),
    threshold,
    collapsed: state.collapsed,
    ...(blocksNeeded !== undefined && { blocksNeeded }),
    firstCollapse: trace.firstCollapse ?? null,
    intervals: trace.intervals,
    series: trace.series,
    warnings: warningsOf(run, blocksNeeded !== undefined),
  }
}

function warningsOf({ state, trace, heard, isRaw }: Run, isTooShort: boolean): string[] {
  const { bad, silent } = heard
  const warnings = [...heard.warnings]
  // With uneven times, the effective samples grow as the window fills.
  if (state.nEff < MIN_EFFECTIVE_SAMPLES && !(isTooShort && state.params.nEff === undefined)) {
    warnings.push(
      `the window holds ${state.nEff.toFixed(1)} effective samples, under ${MIN_EFFECTIVE_SAMPLES}: ` +
        'noise could look like a phase lock, so none is reported; lengthen the window or sample faster',
    )
  }
  if (isRaw && silent > 0) {
    warnings.push(`${silent} of ${state.count} blocks hold no rhythm: their readings are missing, or do not change`)
  }
  if (bad > 0) warnings.push(`${bad} bad samples were taken as invalid`)
  if (state.refused > 0) warnings.push(`${state.refused} samples did not advance in time and were left out`)
  if (trace.truncated) warnings.push(`only ${MAX_POINTS} points and ${MAX_INTERVALS} intervals are kept`)
  return warnings
}
