import { CodedError } from '../../../../protocols/shared/errors.ts'
import { check, readEdfRecords, type Edf, type EdfChannel, type EdfRecord } from './edf.ts'
import { need, type AnalyzeOptions } from './options.ts'

/** A gap is analysed as that many missing samples, so a wrong onset must not stand for billions of them. */
const MAX_GAP_SAMPLES = 2 ** 26
const ROWS_AT_ONCE = 4096

type Timing = Pick<AnalyzeOptions, 'rateHz' | 'timeColumn' | 'block' | 'omega' | 'periodS'>

/** Channels of an EDF file as the CSV that every analysis reads. */
export interface EdfTable {
  /** The names of the columns, in the order in which they were asked for. */
  readonly names: string[]
  /** The options with which to read `stdin`. */
  readonly options: { file: string; rateHz: number; block: number | undefined }
  readonly stdin: AsyncIterable<Uint8Array>
  /** Rewrites a result so that it describes the EDF file. */
  described<R extends { input: string; warnings: readonly string[] }>(result: R): R
}

/**
 * @param wanted - labels or numbers of channels; undefined for all
 * @param isRaw - whether the channels hold samples of waves, as opposed to phases
 */
export function edfTable(edf: Edf, wanted: readonly string[] | undefined, isRaw: boolean, timing: Timing): EdfTable {
  const chosen = wanted?.map((name) => channelOf(edf, name)) ?? edf.channels
  const samples = Math.max(...chosen.map((channel) => channel.samples))
  const rateHz = samples / edf.recordS
  const slower = chosen.filter((channel) => channel.samples < samples).map(({ label }) => label)
  need(timing.timeColumn === undefined, 'an EDF file has its own times: leave out --time-column')
  need(
    Math.abs((timing.rateHz ?? rateHz) - rateHz) < 1e-6 * rateHz,
    `the file's rate is ${rateHz} Hz: leave out --rate`,
  )
  need(isRaw || slower.length === 0, 'phases cannot be interpolated: choose channels with the same rate')
  const periodS = timing.periodS ?? (2 * Math.PI) / (timing.omega ?? NaN)
  need(
    !isRaw || timing.block !== undefined || periodS > 0,
    'the rhythm to look for is missing: give --omega or --period',
  )
  const block = isRaw ? (timing.block ?? Math.max(4, Math.ceil(periodS * rateHz - 1e-9))) : timing.block
  if (edf.records * samples < (block ?? 1))
    throw new CodedError('E_INPUT_EMPTY', `${edf.path} holds ${edf.records * samples} samples, less than one block`)
  const names = chosen.map((channel) => columnName(edf, channel))
  const interpolated = slower.length === 0 ? [] : [`interpolated to ${rateHz} Hz: ${slower.join(', ')}`]
  return {
    names,
    options: { file: '-', rateHz, block },
    stdin: csvOf(edf, chosen, names, samples),
    described: (result) => ({
      ...result,
      input: `${edf.form}, ${edf.records} data records of ${edf.recordS} s, ${Number(rateHz.toPrecision(7))} Hz`,
      warnings: [...edf.warnings, ...interpolated, ...result.warnings],
    }),
  }
}

function channelOf({ channels, path }: Edf, name: string): EdfChannel {
  const found = channels.filter(({ label }) => label.toLowerCase() === name.trim().toLowerCase())
  const channel = found.length === 0 && /^\d+$/.test(name) ? channels[Number(name) - 1] : found[0]
  if (channel !== undefined && found.length < 2) return channel
  throw new CodedError('E_INPUT_COLUMN', `${path} has ${found.length === 0 ? 'no' : 'more than one'} signal ${name}`, {
    hint: `give a label or a number: ${channels.map(({ label }, at) => `${at + 1} ${label}`).join(', ')}`,
  })
}

/** The label, unless it is ambiguous or the table's reader could take it for data. */
function columnName({ channels }: Edf, channel: EdfChannel): string {
  const label = channel.label.replace(/[^\p{L}\d ._:+()/-]/gu, '_')
  const isUnique = channels.filter((other) => other.label.toLowerCase() === channel.label.toLowerCase()).length === 1
  return isUnique && /^\p{L}/u.test(label) ? label : `signal ${channels.indexOf(channel) + 1} ${label}`.trim()
}

async function* csvOf(edf: Edf, chosen: readonly EdfChannel[], names: string[], samples: number) {
  // The last column makes even a single signal a table with commas.
  yield Buffer.from(`${names.join(',')},edf_row\n`)
  const stepS = edf.recordS / samples
  const missingRow = `${'NA,'.repeat(names.length)}0\n`
  let held: EdfRecord | undefined
  let first: number | undefined
  let row = 0
  let gaps = 0
  for await (const record of readEdfRecords(edf, chosen)) {
    first ??= record.onsetS
    const gap = Math.round((record.onsetS - first) / stepS) - row
    check(edf.path, gap >= 0, `the data record at ${record.onsetS} s overlaps the one before it`)
    check(edf.path, (gaps += gap) <= MAX_GAP_SAMPLES, `its gaps are longer than ${MAX_GAP_SAMPLES} samples`)
    if (held !== undefined) yield* rowsOf(held, gap === 0 ? record : undefined, samples)
    for (let left = gap; left > 0; left -= ROWS_AT_ONCE)
      yield Buffer.from(missingRow.repeat(Math.min(left, ROWS_AT_ONCE)))
    row += gap + samples
    held = record
  }
  if (held !== undefined) yield* rowsOf(held, undefined, samples)
}

/** A slower channel is interpolated linearly, which does not shift its phase. */
function* rowsOf({ values }: EdfRecord, next: EdfRecord | undefined, samples: number): Generator<Uint8Array> {
  let text = ''
  for (let row = 0; row < samples; row++) {
    for (const [column, channel] of values.entries()) {
      const position = (row * channel.length) / samples
      const before = channel[Math.floor(position)]!
      const after = channel[Math.floor(position) + 1] ?? next?.values[column]![0] ?? before
      text += `${before + (position % 1) * (after - before)},`
    }
    text += '0\n'
    if (row < samples - 1 && (row + 1) % ROWS_AT_ONCE !== 0) continue
    yield Buffer.from(text)
    text = ''
  }
}
