import { stat } from 'node:fs/promises'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { untilAborted } from '../../../../protocols/shared/until-aborted.ts'
import type { Reading } from '../../phase/index.ts'
import { refuseNoText, type IngestDeps, bytes, ByteReader, Wav } from '../../inputs/index.ts'
import { need, type AnalyzeOptions } from './options.ts'

/** Looks at the first bytes of a recording, and runs the analysis for WAV or that for the other formats. */
export async function analyzeByFormat<O extends { file: string }, R extends { warnings: readonly string[] }>(
  options: O,
  deps: IngestDeps,
  analyses: {
    wav(options: O, deps: IngestDeps, wav: Wav): Promise<R>
    other(options: O, deps: IngestDeps): Promise<R>
  },
): Promise<R> {
  const { file } = options
  const info = file === '-' ? undefined : await stat(file).catch(() => undefined)
  const isPipe = file === '-' || info?.isFIFO() === true
  if (!isPipe && info?.isFile() !== true && !/\.wav$/i.test(file)) return analyses.other(options, deps)
  const input = new ByteReader(untilAborted(file === '-' ? (deps.stdin ?? process.stdin) : bytes(file), deps.signal))
  let wav: Wav | undefined
  try {
    wav = await Wav.open(input, file)
    if (wav !== undefined) {
      const result = await analyses.wav(options, deps, wav)
      return { ...result, input: wav.header.text, warnings: [wav.damage ?? [], result.warnings].flat() }
    }
    // The options of a table would otherwise be asked for first.
    const head = await input.peek(1)
    refuseNoText(head)
    if (head.length === 0 && /\.wav$/i.test(file)) throw new CodedError('E_INPUT_EMPTY', `${file} is empty`)
    if (!isPipe) return await analyses.other(options, deps)
    return await analyses.other({ ...options, file: '-' }, { ...deps, stdin: input.takeRest() })
  } catch (error) {
    if (wav?.damage === undefined || codeOf(error) !== 'E_INPUT_EMPTY') throw error
    throw new CodedError('E_INPUT_EMPTY', wav.damage, { hint: 'copy or export the recording again' })
  } finally {
    input.close()
  }
}

/** The file gives the rate, and a block is one cycle by default. @throws {CodedError} E_USAGE */
export function chooseWavTiming({ header }: Wav, options: AnalyzeOptions): { rateHz: number; block: number } {
  const { rateHz } = header
  const { timeColumn, zone, where, missing, omega = NaN, periodS = (2 * Math.PI) / omega } = options
  for (const [flag, value] of Object.entries({ 'time-column': timeColumn, zone, where, missing }))
    need(value === undefined, `a WAV file holds only samples: leave out --${flag}`)
  need((options.rateHz ?? rateHz) === rateHz, `the file's rate is ${rateHz} Hz: leave out --rate`)
  need(periodS > 0, 'the rhythm to look for is missing: give --omega or --period')
  need(periodS * rateHz > 2, `${rateHz} samples a second cannot show so fast a rhythm: check --omega or --period`)
  return { rateHz, block: options.block ?? Math.max(4, Math.ceil(periodS * rateHz - 1e-9)) }
}

export async function* readWavChannel(wav: Wav, channel: number): AsyncGenerator<Reading[]> {
  let count = 0
  for await (const [samples] of wav.read([channel])) {
    const batch: Reading[] = []
    for (const value of samples!)
      batch.push({ time: count++ / wav.header.rateHz, value: value || 0, valid: !Number.isNaN(value) })
    yield batch
  }
}
