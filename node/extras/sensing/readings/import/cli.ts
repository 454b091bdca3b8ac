import { Option, type Command } from 'commander'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { createClient } from '../../../../base/cli/client.ts'
import { readSource } from '../../../../base/cli/input.ts'
import type { Io } from '../../../../base/cli/io.ts'
import { examples, pairArgument, repeatedArgument } from '../../../../base/cli/program.ts'
import { counted, list, printable } from '../../../../base/cli/text.ts'
import { BYTES_TYPE } from '../../../../base/http/route.ts'
import type { DatedOptions, DatedReader } from '../../../../sensing/coherence/index.ts'
import { timeText } from '../past/text.ts'
import { importReadings } from '../read-routes.ts'
import { checkReading, encodeName, pairBytes } from './pairs.ts'
import { asText } from './parquet.ts'

type Flags = DatedOptions & { dryRun?: true; tag?: Record<string, string> }

/** Series take turns in a file, so their readings are gathered before they are sent under their names. */
const GATHERED_READINGS = 65_536

export function registerImport(signal: Command, io: Io): void {
  const onBadSample = new Option('--on-bad-sample <what>', 'stop at a line that cannot be read (default), or skip it')
  const command = signal
    .command('import')
    .description('add the readings in a file to a signal that this node keeps')
    .argument('<name>', 'the signal')
    .argument('<file>', 'CSV as a logger or a spreadsheet saves it, NDJSON or Parquet; - for stdin')
    .option('--column <name>', 'the column of values, by name or number; by default the only one')
    .option('--time-column <name>', 'the column of times, or DATE,TIME for two; by default the one with dates')
    .option('--zone <zone>', 'the time zone for times without one, such as Europe/Berlin; by default UTC')
    .addOption(
      new Option('--dates <order>', 'the order in dates such as 01/02/2026, if the file does not show it').choices([
        'dmy',
        'mdy',
      ]),
    )
    .option('--where <column=value>', 'read only the rows with this value; repeatable', repeatedArgument)
    .option('--missing <value>', 'a number or word that marks a missing value; repeatable', repeatedArgument)
    .addOption(onBadSample.choices(['stop', 'invalid']))
    .option(
      '--tag <tag=value>',
      'a tag of the series that gets the readings; not needed for an export of series; repeatable',
      pairArgument,
    )
    .option('--dry-run', 'show how the file is read, and store nothing')
    .action((name: string, file: string, flags: Flags) => importFile(io, name, file, flags))
  examples(
    command,
    'kairos signal import heat logger.csv --column value --time-column time',
    'kairos signal import heat logger.csv --zone Europe/Berlin --dry-run',
  )
}

async function importFile(io: Io, name: string, file: string, { dryRun, tag, ...options }: Flags): Promise<void> {
  const { DatedReader } = await import('../../../../sensing/coherence/index.ts')
  let isParquet = false
  const table = new Table((take) => new DatedReader({ ...options, takesSeries: tag === undefined }, take))
  const chunks = table.chunks(asText(readSource(io, file), () => (isParquet = true), options.column))
  const rows = dryRun ? chunks : createClient(io).upload(importReadings, { name, tag }, { type: BYTES_TYPE, chunks })
  for await (const _ of rows);
  const { column, form: found, timeForm, warnings, bad, missing } = table.reader
  const form = isParquet ? `Parquet${timeForm ? `, times as ${timeForm.text}` : ''}` : found
  const series = table.pairs.has(undefined) ? undefined : table.pairs.size
  const document = {
    name,
    ...table.sums,
    ...(series && { series }),
    column,
    form,
    skipped: bad,
    missing,
    warnings,
    dryRun: dryRun === true,
  }
  for (const warning of warnings) io.note(`warning: ${printable(warning)}`)
  if (bad > 0) io.note(`warning: skipped ${counted(bad, 'line')} that could not be read`)
  await io.document(document, (width) => {
    const { readings, firstMs, lastMs, min, max } = table.sums
    const zone = timeForm?.lacksZone ? `; taken as ${options.zone ?? 'UTC unless the header names a zone'}` : ''
    const pairs: [string, string][] = [
      ['times', `${timeText(firstMs)} to ${timeText(lastMs)}`],
      ['values', `${min} to ${max}, from the column ${column}`],
      ['file', form + zone],
    ]
    return `${dryRun ? 'would import' : 'imported'} ${counted(readings, 'reading')}${(series ?? 0) > 1 ? ` of ${series} series` : ''} into ${name}\n${list(pairs, width)}`
  })
}

/** Turns a file into the body of an import, and sums up its readings on the way. */
class Table {
  readonly reader: DatedReader
  readonly sums = { readings: 0, firstMs: Infinity, lastMs: -Infinity, min: Infinity, max: -Infinity }
  /** The times and values that have not been sent, by series. */
  readonly pairs = new Map<string | undefined, number[]>()
  #sent = 0
  readonly #nowMs = Date.now()

  constructor(open: (take: (time: number, value: number, series?: string) => void) => DatedReader) {
    this.reader = open((time, value, series) => this.#take(Math.round(time * 1e6), value, series))
  }

  async *chunks(file: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const _ of this.reader.read(file))
      if (this.pairs.has(undefined) || this.sums.readings - this.#sent >= GATHERED_READINGS) yield* this.#flush()
    yield* this.#flush()
    if (this.sums.readings === 0)
      throw new CodedError('E_INPUT_EMPTY', 'the file holds no readings', { hint: 'check --column and --where' })
  }

  *#flush(): Generator<Uint8Array> {
    const parts = [...this.pairs]
      .filter(([, pairs]) => pairs.length > 0)
      .flatMap(([series, pairs]) => [...(series === undefined ? [] : [encodeName(series)]), pairBytes(pairs.splice(0))])
    this.#sent = this.sums.readings
    if (parts.length > 0) yield Buffer.concat(parts)
  }

  #take(timeUs: number, value: number, series: string | undefined): void {
    checkReading(timeUs, value, this.#nowMs)
    const { sums } = this
    sums.readings += 1
    sums.firstMs = Math.min(sums.firstMs, timeUs / 1000)
    sums.lastMs = Math.max(sums.lastMs, timeUs / 1000)
    sums.min = Math.min(sums.min, value)
    sums.max = Math.max(sums.max, value)
    const pairs = this.pairs.get(series) ?? this.pairs.set(series, []).get(series)!
    pairs.push(timeUs, value)
  }
}
