import { extname } from 'node:path'
import { Option, type Command } from 'commander'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { createClient } from '../../../../base/cli/client.ts'
import type { Io } from '../../../../base/cli/io.ts'
import { STDOUT, writeOutput } from '../../../../base/cli/output.ts'
import { examples, limitArgument } from '../../../../base/cli/program.ts'
import { humanSize, printable } from '../../../../base/cli/text.ts'
import { readTime } from '../../../../base/cli/time-argument.ts'
import { Zone } from '../../../../base/host/time-zone.ts'
import { gapText, showSignal } from '../../../../sensing/signals/index.ts'
import { EXPORT_TYPES, exportReadings, type ExportFormat } from '../read-routes.ts'
import { SpanBytes, spanFlags, type SpanFlags } from '../span-flags.ts'

const BY_ENDING = new Map<string, ExportFormat>([
  ['', 'csv'],
  ['.csv', 'csv'],
  ['.txt', 'csv'],
  ['.ndjson', 'ndjson'],
  ['.jsonl', 'ndjson'],
  ['.parquet', 'parquet'],
])

export function formatOption(): Option {
  const help = 'the format of the readings; by default the ending of the file decides, or else csv'
  return new Option('--format <format>', help).choices(Object.keys(EXPORT_TYPES))
}

/** @throws {CodedError} E_USAGE, so that `heat.xlsx` does not become a CSV file */
export function formatOf(output: string, given: ExportFormat | undefined): ExportFormat {
  const format = given ?? BY_ENDING.get(extname(output).toLowerCase())
  if (format !== undefined) return format
  throw new CodedError('E_USAGE', `readings cannot be written as ${extname(output)}`, {
    hint: 'name a file that ends in .csv, .ndjson or .parquet, or give --format',
  })
}

/** The times are read once `--zone` is known. */
type Flags = Omit<SpanFlags, 'from' | 'to'> & {
  from?: string
  to?: string
  output?: string
  format?: ExportFormat
  step?: number
  zone?: string
  onlyLocked?: true
}

/** Only a site knows the gaps at its broker, and a token may lack the right to see them. */
async function warnOfGaps(io: Io, name: string, { from = 0, to = Infinity, site }: SpanFlags): Promise<void> {
  const shown = await createClient(io)
    .ask(showSignal, { name })
    .catch(() => undefined)
  const own = shown?.sites[0]
  if (own === undefined || ![undefined, own.name, own.peerId].includes(site)) return
  for (const gap of shown?.input?.gaps ?? [])
    if (gap.fromMs < to && gap.toMs >= from) io.note(printable(`warning: at ${own.name}, ${gapText(gap)}`))
}

export function registerExport(signal: Command, io: Io): void {
  const command = spanFlags(
    signal.command('export').description('write the kept readings of all sites to a file'),
    (text) => (readTime(text), text),
  )
    .option('-o, --output <file>', 'a new file; by default stdout')
    .addOption(formatOption())
    .option(
      '--step <duration>',
      'write the mean, minimum and maximum of each step, instead of the readings',
      limitArgument,
    )
    .option(
      '--zone <zone>',
      'the time zone for steps of whole days and for times without a zone, such as Europe/Berlin; by default UTC',
    )
    .option('--only-locked', 'leave out the times at which a site was not locked to the others')
    .action(async (name: string, { output = STDOUT, step, from, to, ...others }: Flags) => {
      const zone = others.zone === undefined ? undefined : new Zone(others.zone)
      const flags = { ...others, ...(from && { from: readTime(from, zone) }), ...(to && { to: readTime(to, zone) }) }
      // The node needs the zone only for steps, and refuses one that has no effect.
      if (step === undefined && (from ?? to) !== undefined) delete flags.zone
      const format = formatOf(output, flags.format ?? (output === STDOUT && io.flags.json ? 'ndjson' : undefined))
      const answer = new SpanBytes()
      const ask = ({ partial, strict }: { partial?: true; strict?: true }) =>
        createClient(io).bytes(exportReadings, {
          ...flags,
          name,
          format,
          stepS: step,
          partial,
          strict: step === undefined ? undefined : strict,
        })
      let bytes = 0
      async function* chunks(): AsyncGenerator<Uint8Array> {
        for await (const chunk of answer.read(io, flags, ask)) {
          bytes += chunk.length
          yield chunk
        }
      }
      const isFile = await writeOutput(io, output, chunks(), { isText: format !== 'parquet' })
      await warnOfGaps(io, name, flags)
      if (!isFile) return
      const document = { name, output, format, bytes, missing: answer.missing }
      await io.document(document, () => printable(`saved ${humanSize(bytes)} to ${output}`))
    })
  examples(
    command,
    'kairos signal export heat --from 7d -o heat.csv',
    'kairos signal export heat --step 1h --site east -o heat.parquet',
    'kairos signal export home --where room=kitchen --step 1d --zone Europe/Berlin',
  )
}
