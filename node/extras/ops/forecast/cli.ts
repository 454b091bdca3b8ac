import { stat } from 'node:fs/promises'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { listSeries } from '../watch/index.ts'
import { createClient } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { durationArgument, examples, type Register } from '../../../base/cli/program.ts'
import { humanSize, printable, table } from '../../../base/cli/text.ts'
import { forecastOf } from './document.ts'
import { readRecording, recordingFlags, type RecordingFlags, numberText, spanText } from '../prediction/index.ts'
import { showForecast, type Forecast } from './routes.ts'

interface Flags extends RecordingFlags {
  for?: number
  season?: number
  readings?: true
}

export const register: Register = (program, io) => {
  const command = program
    .command('forecast')
    .description('forecast a signal, coherence, disk use or a file')
    .argument('[what]', 'a signal, coherence, disk, or a CSV, NDJSON or EDF file; without it, the series are listed')
    .option('--for <duration>', 'how far ahead; by default an hour, or as far as the history allows', durationArgument)
    .option(
      '--season <duration>',
      'the period after which a file’s values repeat; by default a day and a week, or a year for monthly values',
      durationArgument,
    )
    .option('--readings', 'use the kept readings of a signal, and start after the last one')
  recordingFlags(command).action(async (what: string | undefined, { for: forSeconds, readings, ...ofFile }: Flags) => {
    if (readings && Object.keys(ofFile).length > 0)
      throw new CodedError('E_USAGE', '--readings cannot be combined with the options for a file')
    if (what === undefined) {
      if (forSeconds !== undefined || readings || Object.keys(ofFile).length > 0)
        throw new CodedError('E_USAGE', 'name a series or a file to forecast')
      return printSeries(io)
    }
    const forecast =
      Object.keys(ofFile).length > 0 || (!readings && (await isFile(what)))
        ? await forecastFile(what, ofFile, forSeconds, io)
        : await createClient(io).ask(showForecast, { series: what, forSeconds, readings })
    await io.document(forecast, () => forecastText(forecast))
  })
  examples(
    command,
    'kairos forecast heat --for 1h',
    'kairos forecast disk',
    'kairos forecast bootstrap/recording/seattle-weather-hourly-normals.csv --column temperature --for 1d',
  )
}

async function isFile(what: string): Promise<boolean> {
  const found = await stat(what).catch(() => undefined)
  return what === '-' || /\.(csv|tsv|ndjson|jsonl|edf|bdf)$/i.test(what) || found?.isDirectory() === false
}

async function forecastFile(file: string, flags: Flags, forSeconds: number | undefined, io: Io): Promise<Forecast> {
  const { column, stepMs, endMs, values } = await readRecording(file, flags, io)
  const seasons = flags.season === undefined ? undefined : [Math.round((1000 * flags.season) / stepMs)]
  return forecastOf({ name: column, kind: 'other', stepMs, endMs, values, seasons }, forSeconds && 1000 * forSeconds)
}

async function printSeries(io: Io): Promise<void> {
  const document = await createClient(io).ask(listSeries, {})
  const rows = document.series.map(({ name, stepS, readings, isLearning }) => [
    name,
    spanText(1000 * stepS),
    `${readings}`,
    isLearning ? 'learning' : '',
  ])
  await io.document(document, () => table(['SERIES', 'STEP', 'READINGS', 'DETECTOR'], rows))
}

function forecastText({ unit, stepS, point, lower, upper, coverage, action }: Forecast): string {
  const [expected, least, greatest] = [point, lower, upper].map((path) =>
    unit === 'bytes' ? humanSize(path.at(-1)!) : numberText(path.at(-1)!, upper.at(-1)! - lower.at(-1)!),
  )
  const held =
    coverage.of === 0
      ? 'the history is too short to check such ranges'
      : `such ranges held ${Math.round((100 * coverage.held) / coverage.of)} % of ${coverage.of} times`
  const line = `${expected} in ${spanText(1000 * stepS * point.length)}, 95 % within ${least} to ${greatest} (${held})`
  return `${line}\n${printable(action ?? 'no action is needed')}`
}
