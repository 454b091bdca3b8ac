import { Option } from 'commander'
import { examples, type Register } from '../cli/program.ts'
import type { RestoreFlags } from './run-restore.ts'

export const register: Register = (program, io) => {
  const command = program
    .command('restore')
    .description('make a working node from a backup; it becomes the only voter of a new generation of its cell')
    .argument('<file>', 'what `kairos backup` wrote, or - for standard input')
    .option('--key <file>', 'what `kairos key export` wrote, for a backup without secrets')
    .addOption(new Option('--key-only', 'put back a lost node key and change nothing else').conflicts('key'))
    .option('-y, --yes', 'do not ask before the state of an existing node is replaced')
    .action(async (file: string, flags: RestoreFlags) => (await import('./run-restore.ts')).runRestore(io, file, flags))
  examples(command, 'kairos restore one.backup', 'kairos restore one.backup --key node-key.backup')
}
