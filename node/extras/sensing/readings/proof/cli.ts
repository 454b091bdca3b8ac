import { buffer } from 'node:stream/consumers'
import type { Command } from 'commander'
import { createClient } from '../../../../base/cli/client.ts'
import type { Io } from '../../../../base/cli/io.ts'
import { isPipeOrDevice, isStdout, refuseExisting } from '../../../../base/cli/output.ts'
import { countArgument, examples } from '../../../../base/cli/program.ts'
import { trustFlags } from '../../../../mesh/chain/index.ts'
import { formatOf, formatOption } from '../export/cli.ts'
import { proveReadings } from '../read-routes.ts'
import { SpanBytes, spanFlags, type SpanFlags } from '../span-flags.ts'
import type { VerifyFlags } from './report.ts'

export function registerProofs(signal: Command, io: Io): void {
  const prove = spanFlags(
    signal.command('prove').description('export readings with a proof that a stranger can verify'),
  )
    .requiredOption('-o, --output <file>', 'a new file, or - for stdout')
    .option(
      '--epoch <height>',
      'start the proof at this epoch, for a verifier who has its checkpoint',
      countArgument(1),
    )
    .action(async (name: string, { output, epoch, ...flags }: SpanFlags & { output: string; epoch?: number }) => {
      if (!isStdout(output) && !(await isPipeOrDevice(output))) await refuseExisting(output)
      const answer = new SpanBytes()
      const ask = ({ partial }: { partial?: true }) =>
        createClient(io).bytes(proveReadings, { ...flags, name, height: epoch, partial })
      const file = await buffer(answer.read(io, flags, ask))
      await (await import('./report.ts')).save(io, file, output, answer.missing)
    })
  examples(prove, 'kairos signal prove heat --from 7d -o heat.proof')

  const verify = signal
    .command('verify <file>')
    .description('verify a proof from `signal prove`, and compare its sites; no node is needed')
    .option('-o, --output <file>', 'write the verified readings to a new file, or to stdout with -')
    .addOption(formatOption())
    .option('--reference <site>', 'the site that lags are measured against; by default the first')
  trustFlags(verify).action(async (file: string, flags: VerifyFlags) => {
    const format = formatOf(flags.output ?? '', flags.format)
    await (await import('./report.ts')).verify(io, file, { ...flags, format })
  })
  examples(
    verify,
    'kairos signal verify heat.proof',
    'kairos signal verify heat.proof --genesis genesis.json -o heat.csv',
  )
}
