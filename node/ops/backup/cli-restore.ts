import { Option } from 'commander'
import { kairos } from '../../../protocols/shared/advice.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import type { RestoreFlags } from './run-restore.ts'

export const register: Register = (program, io) => {
  const command = program
    .command('restore')
    .description('restore a node from a backup; the node starts a new generation of its cell, as the only voter')
    .argument('<file>', `a file from ${kairos('backup')}, or - for standard input`)
    .option('--key <file>', `a file from ${kairos('key export')}, for a backup without the key`)
    .addOption(new Option('--key-only', 'restore only a lost node key and change nothing else').conflicts('key'))
    .addOption(
      new Option('--try', 'try the backup out in an empty directory, as a new mesh that reaches nobody').conflicts([
        'key',
        'keyOnly',
      ]),
    )
    .option('-y, --yes', 'do not ask before the state of an existing node is replaced')
    .action(async (file: string, flags: RestoreFlags) => (await import('./run-restore.ts')).runRestore(io, file, flags))
  examples(
    command,
    'kairos restore one.backup',
    'kairos restore one.backup --try --path trial',
    'kairos restore one.backup --key node-key.backup',
  )
}
