import type { Command } from 'commander'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Io } from '../../../base/cli/io.ts'
import { examples } from '../../../base/cli/program.ts'
import type { Flags } from './transfer/run.ts'

function withFlags(command: Command): Command {
  return command
    .option('--prefix <prefix>', 'copy only the keys that begin with this')
    .option('--overwrite', 'replace keys that have another value in the target, or the file of an export')
    .option('--cacert <file>', 'verify etcd’s certificate with this CA')
    .option('--cert <file>', 'present this client certificate to etcd')
    .option('--key <file>', 'the private key of the client certificate')
    .option('--user <name:password>', 'log in to etcd; the default is ETCDCTL_USER')
}

export function registerTransfer(kv: Command, io: Io): void {
  const exporting = kv
    .command('export [file]')
    .description('copy the keys of one revision and their leases to a file, to stdout or to etcd')
    .option('-o, --output <file>', 'the new file, or - for stdout')
    .option('--to-etcd <url>', 'write to this member of an etcd cluster')
    .action(async (file: string | undefined, { output, ...flags }: Flags & { output?: string }) => {
      if (file !== undefined && output !== undefined)
        throw new CodedError('E_USAGE', 'two files are named for the export', {
          hint: 'name one file, with or without -o',
        })
      return (await import('./transfer/run.ts')).exportKeys(io, file ?? output, flags)
    })
  examples(withFlags(exporting), 'kairos kv export -o keys.jsonl', 'kairos kv export --to-etcd http://127.0.0.1:2379')
  const importing = kv
    .command('import [file]')
    .description('copy keys and their leases from an export (- for stdin) or from etcd')
    .option('--from-etcd <url>', 'read from this member of an etcd cluster')
    .action(async (file: string | undefined, flags: Flags) =>
      (await import('./transfer/run.ts')).importKeys(io, file, flags),
    )
  examples(
    withFlags(importing),
    'kairos kv import keys.jsonl',
    'kairos kv import --from-etcd https://etcd:2379 --cacert ca.crt --cert client.crt --key client.key',
  )
}
