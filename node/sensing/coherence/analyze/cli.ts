import { InvalidArgumentError, Option, type Command } from 'commander'
import type { IngestEvent } from '../../inputs/index.ts'
import { MIN_EFFECTIVE_SAMPLES } from '../../phase/index.ts'
import { omegaText, rhythmText } from '../../../base/cli/rhythm-text.ts'
import { namingFlags } from './flag-words.ts'
import { analyze, type AnalysisResult, type AnalyzeOptions } from './analyze.ts'
import { analyzeMatrix, type MatrixOptions } from './matrix.ts'
import { matrixText } from './matrix-text.ts'
import { need } from './options.ts'
import { colours, type Io } from '../../../base/cli/io.ts'
import { svgPlot, terminalPlot } from './plot.ts'
import { writeOutput } from '../../../base/cli/output.ts'
import { countArgument, examples, listArgument } from '../../../base/cli/program.ts'
import { list, printable, table } from '../../../base/cli/text.ts'

const MAX_INTERVAL_ROWS = 20
const MOSTLY_KNOWN = 0.99
/** A Unix time in 1973. Smaller times are seconds since the start of a recording. */
const LEAST_DATE_S = 1e8

/** The flags as commander parses them. */
interface Flags extends Omit<AnalyzeOptions, 'file' | 'rateHz' | 'periodS' | 'tauS' | 'tauMaxS'> {
  readonly rate?: number
  readonly period?: number
  readonly tau?: number
  readonly tauMax?: number
  readonly svg?: string
}

type MatrixFlags = Pick<MatrixOptions, 'columns' | 'phaseColumns' | 'matrix'>

/** These flags do not apply to a matrix, which has no window, curve or threshold. */
const ONE_SIGNAL = {
  column: '--column',
  phaseColumn: '--phase-column',
  referenceColumn: '--reference-column',
  form: '--form',
  lag: '--lag',
  tau: '--tau',
  tauMax: '--tau-max',
  window: '--window',
  threshold: '--threshold',
  every: '--every',
  svg: '--svg',
} as const

/**
 * Adds `analyze FILE` to the verb `coherence`.
 *
 * @param coherence - the verb
 * @param io - `-` reads its stdin
 */
export function registerCoherenceAnalyze(coherence: Command, io: Io): void {
  const command = coherence
    .command('analyze')
    .description('find the rhythm of a recording, its frequency and its coherence, offline')
    .argument('<file>', 'CSV, NDJSON, EDF or WAV, or - for stdin')
    .option(
      '--column <name>',
      'the column of raw samples, by name or number; by default the one with the clearest rhythm',
    )
    .option('--block <n>', 'samples per Goertzel block; at least one cycle, which is the default', countArgument(2))
    .option('--phase-column <name>', 'phases in rad')
    .option('--reference-column <name>', 'the column with the phase of a second signal, in rad; replaces omega')
    .option('--rate <hz>', 'samples per second, also as 1/3600', numberArgument)
    .option(
      '--time-column <name>',
      'the column of times: seconds, Unix times or dates; DATE,TIME or YEAR,MONTH,DAY for several',
    )
    .option('--zone <zone>', 'the time zone for times without one, such as Europe/Berlin; by default UTC')
    .option('--where <column=value>', 'read only the rows with this value; repeatable', more)
    .option(
      '--omega <rad/s>',
      'the angular frequency to look for; by default that of the clearest rhythm',
      numberArgument,
    )
    .option('--period <s>', 'the period to look for, instead of --omega', numberArgument)
    .addOption(new Option('--form <form>', 'the operator’s form').choices(['ref', 'auto', 'cyclic']).default('ref'))
    .option('--lag <n>', 'the lag for the forms auto and cyclic, in samples', countArgument(1))
    .option('--tau <s>', 'time constant of the leaky integrator', numberArgument)
    .option(
      '--tau-max <s>',
      'how long a coherent input should take to lock, which sets the time constant; by default 50 blocks',
      numberArgument,
    )
    .option('--window <n>', 'average the last N samples instead of using the leaky integrator', countArgument(1))
    .option('--threshold <c>', 'the value of |T|² at which a signal becomes phase-locked', numberArgument, 0.95)
    .option('--bandwidth <part>', 'the fraction of the band that a filtered input occupies', numberArgument)
    .option('--every <n>', 'print one point of the series every N samples', countArgument(1))
    .addOption(
      new Option('--on-bad-sample <what>', 'what to do with a line that cannot be read')
        .choices(['stop', 'invalid'])
        .default('stop'),
    )
    .option('--missing <value>', 'a number or word that marks a missing value, such as -999; repeatable', more)
    .option('--svg <file>', 'write a picture')
    .option(
      '--columns <a,b,…>',
      'compute the coherence of every pair of these raw columns; needs --block',
      listArgument,
    )
    .option('--phase-columns <a,b,…>', 'compute the coherence of every pair of these phase columns (rad)', listArgument)
    .option('--matrix', 'use all numeric columns: as raw samples with --block, otherwise as phases')
    .action(async (file: string, flags: Flags & MatrixFlags) => {
      if ((flags.columns ?? flags.phaseColumns ?? flags.matrix) !== undefined) {
        return printMatrix(command, { ...flags, file, rateHz: flags.rate, periodS: flags.period }, io)
      }
      await printAnalysis(file, flags, io)
    })
  addExamples(command)
}

function addExamples(command: Command): void {
  const recording = 'bootstrap/recording/seattle-weather-hourly-normals.csv'
  const daily = `${recording} --column temperature --block 24 --rate 1/3600 --period 86400`
  examples(
    command,
    `kairos coherence analyze ${recording}`,
    `kairos coherence analyze ${daily} --tau 864000`,
    `kairos coherence analyze ${daily} --window 364 --json`,
    `kairos coherence analyze ${recording} --matrix --block 24 --rate 1/3600 --period 86400`,
  )
}

async function printAnalysis(file: string, flags: Flags, io: Io): Promise<void> {
  const { rate, period, tau, tauMax, svg, ...rest } = flags
  const options = { ...rest, file, rateHz: rate, periodS: period, tauS: tau, tauMaxS: tauMax }
  let hasTimes = false
  const onEvent = (event: IngestEvent): void => void (hasTimes ||= event.type === 'input' && event.hasTimes === true)
  const result = await analyze(options, { signal: io.signal, stdin: io.stdin, onEvent }).catch(namingFlags)
  for (const warning of result.warnings) io.note(`warning: ${printable(warning)}`)
  if (svg !== undefined) {
    const formatTime = (time: number): string => moment(hasTimes, time)
    const picture = Buffer.from(svgPlot(curve(result), { ...result, title: titleOf(result), formatTime }))
    if (!(await writeOutput(io, svg, [picture], { isText: true, replaces: true }))) return
  }
  await io.document(result, () => describe(result, hasTimes, io))
}

async function printMatrix(command: Command, options: MatrixOptions, io: Io): Promise<void> {
  for (const [name, flag] of Object.entries(ONE_SIGNAL)) {
    need(command.getOptionValueSource(name) !== 'cli', `${flag} goes with one signal, not with a matrix of many`)
  }
  const result = await analyzeMatrix(options, { signal: io.signal, stdin: io.stdin }).catch(namingFlags)
  for (const warning of result.warnings) io.note(`warning: ${printable(warning)}`)
  await io.document(result, () => matrixText(result))
}

/** commander's argument parser for a flag that may be given again. */
function more(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, text]
}

/** commander's argument parser for numbers, also as a fraction. */
function numberArgument(text: string): number {
  const [, top = '', bottom = '1'] = /^([^/]+)(?:\/([^/]+))?$/.exec(text) ?? []
  const value = top.trim() === '' ? NaN : Number(top) / Number(bottom)
  if (!Number.isFinite(value)) throw new InvalidArgumentError('Give a number such as 0.5, 1e-3 or 1/3600.')
  return value
}

function curve(result: AnalysisResult): { time: number; value: number }[] {
  return result.series.map(({ time, magnitudeSquared }) => ({ time, value: magnitudeSquared }))
}

function titleOf({ threshold, falseAlarm, nEff }: AnalysisResult): string {
  return `|T|², phase-locked at ${threshold}; false alarm ≤ ${falseAlarm.toPrecision(2)} (N_eff ${nEff.toFixed(1)})`
}

function describe(result: AnalysisResult, hasTimes: boolean, io: Io): string {
  const { t, magnitudeSquared, firstCollapse, intervals } = result
  const facts = list([
    ['input', result.input],
    ...listChoices(result),
    ['samples', `${result.samples}`],
    ['blocks', `${result.blocks}`],
    ['omega', `${short(result.omega)} rad/s, which is ${omegaText(result.omega)}`],
    ['tau', result.tau === null ? 'boxcar' : `${short(result.tau)} s`],
    ['N_eff', result.nEff.toFixed(1)],
    ['T', `${t[0].toFixed(6)} ${t[1] < 0 ? '-' : '+'} ${Math.abs(t[1]).toFixed(6)}i`],
    ['|T|²', `${magnitudeSquared.toFixed(6)}, ${describeLock(result)}`],
    ['false alarm', `noise alone reaches ${result.threshold} with probability ≤ ${result.falseAlarm.toPrecision(2)}`],
    [
      'first phase lock',
      firstCollapse === null ? (result.blocksNeeded ? 'none yet' : 'never') : moment(hasTimes, firstCollapse),
    ],
    ...listFrequency(result),
  ])
  const rows = intervals
    .slice(0, MAX_INTERVAL_ROWS)
    .map(([from, to]) => [moment(hasTimes, from), moment(hasTimes, to), `${short(to - from)} s`])
  const more = intervals.length > rows.length ? `… and ${intervals.length - rows.length} more, see --json\n` : ''
  const spans = rows.length === 0 ? '' : `\n${table(['phase-locked from', 'to', 'for'], rows)}${more}`
  const { stdout } = io
  const width = Math.min(100, stdout.columns ?? 72)
  const plot = { title: titleOf(result), threshold: result.threshold, width, colour: colours(io, stdout) }
  return `${facts}${spans}\n${terminalPlot(curve(result), { ...plot, formatTime: (time) => moment(hasTimes, time) })}`
}

function describeLock({ collapsed, blocks, blocksNeeded, nEff, firstCollapse }: AnalysisResult): string {
  if (collapsed) return 'phase-locked'
  if (blocksNeeded !== undefined)
    return `too short to tell: a lock needs at least ${blocksNeeded} blocks, and the recording has ${blocks}`
  return nEff < MIN_EFFECTIVE_SAMPLES && firstCollapse === null ? 'the window is too short to tell' : 'not phase-locked'
}

/** Names each choice as the flag that would repeat it. */
function listChoices({ chosen = {} }: AnalysisResult): [string, string][] {
  const flags = Object.entries(chosen).map(([key, value]) => {
    const flag = key.replace(/S$/, '').replace(/[A-Z]/, (letter) => `-${letter.toLowerCase()}`)
    return `--${flag} ${typeof value === 'number' ? short(value) : /^[\w.,-]+$/.test(value) ? value : JSON.stringify(value)}`
  })
  return flags.length === 0 ? [] : [['chosen', printable(flags.join(' '))]]
}

function listFrequency({ frequency }: AnalysisResult): [string, string][] {
  if (frequency === undefined) return []
  if (frequency === null)
    return [['frequency', 'unknown, because no rhythm near omega could be followed for long enough']]
  const { hz, lowestHz, highestHz, knownShare } = frequency
  const part =
    knownShare < MOSTLY_KNOWN
      ? `, in the ${Math.round(100 * knownShare)} % of the time in which it could be followed`
      : ''
  return [['frequency', `${rhythmText(hz)}; lowest ${rhythmText(lowestHz)}, highest ${rhythmText(highestHz)}${part}`]]
}

/** Formats a time as a date if the recording has dates, and as seconds otherwise. */
function moment(hasTimes: boolean, time: number): string {
  const isDate = hasTimes && time >= LEAST_DATE_S
  return isDate ? new Date(time * 1000).toISOString().replace('.000', '') : `${short(time)} s`
}

function short(value: number): string {
  return `${Number(value.toPrecision(7))}`
}
