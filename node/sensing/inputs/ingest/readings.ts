import type { Reading } from '../../phase/index.ts'
import type { SignalConfig } from './config.ts'
import type { Clock, OnIngestEvent } from './events.ts'
import type { LineBytes } from './lines.ts'
import { TableReader, type TableOptions } from './table.ts'

const LIVE_HEADER_ROWS = 10

export interface ReadingsOptions {
  readonly config: SignalConfig
  readonly onEvent: OnIngestEvent
  /** gives arrival times to a live stream that has neither times nor a rate */
  readonly clock: Clock
  /** seconds added to every time: a recording that starts over goes on from here */
  readonly offset?: number
  /** See {@link TableOptions}. */
  readonly ahead?: number | undefined
  readonly onElapsed?: ((elapsed: number) => void) | undefined
  readonly drops?: TableOptions['drops']
  readonly header?: TableOptions['header']
}

/**
 * Turns lines into readings, one batch per block of lines. It reports the format at the first reading and at the end.
 *
 * @returns a transform for it-pipe, which throws as {@link TableReader}
 */
export function readings(options: ReadingsOptions): (source: AsyncIterable<LineBytes>) => AsyncGenerator<Reading[]> {
  const { onEvent, offset = 0 } = options
  return async function* (source) {
    let batch: Reading[] = []
    let form = ''
    const reader = new TableReader(tableOptions(options), {
      row(time, [value = NaN, reference = 0]) {
        const phase = value - reference
        const valid = !Number.isNaN(phase)
        batch.push({ time: offset + time, value: valid ? phase : 0, valid })
      },
      bad: (error, line) => onEvent({ type: 'bad-sample', line, error }),
      warn: (text) => onEvent({ type: 'warning', text }),
    })
    function describeInput(): void {
      form = reader.form
      onEvent({ type: 'input', text: form, ...(reader.times.form && { hasTimes: true }) })
    }
    function* taken(): Generator<Reading[]> {
      if (batch.length === 0) return
      if (form === '') describeInput()
      yield batch
      batch = []
    }
    for await (const some of source) {
      reader.take(some)
      yield* taken()
    }
    reader.end()
    yield* taken()
    if (form !== '' && form !== reader.form) describeInput()
  }
}

function tableOptions({ config, clock, ahead = 0, onElapsed, drops, header }: ReadingsOptions): TableOptions {
  const { block, reference_column: reference, rate_hz: rateHz } = config
  const value = block === undefined ? (config.phase_column ?? 'phase') : (config.column ?? 'value')
  const started = clock.now()
  let last = -1e-6
  // Lines that arrive together are kept apart by a microsecond.
  const arrival = () => (last = Math.max((clock.now() - started) / 1000, last + 1e-6))
  return {
    values: reference === undefined ? [value] : [value, reference],
    time: config.time_column,
    zone: config.zone,
    where: config.where,
    format: config.format,
    // A user who waits for a slow stream should learn early that a column is missing.
    headerRows: ahead > 0 ? undefined : LIVE_HEADER_ROWS,
    rateHz,
    arrival: rateHz === undefined ? arrival : undefined,
    onBadSample: config.on_bad_sample,
    missing: config.missing,
    isRaw: block !== undefined,
    ahead,
    onElapsed,
    drops,
    header,
  }
}
