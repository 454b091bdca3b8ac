import { Option, type Command } from 'commander'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Io } from '../../base/cli/io.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import type { BackupFlags } from './download.ts'
import { backupDocument, backupText, reportIncomplete } from './report.ts'

export const register: Register = (program, io) => {
  const command = program
    .command('backup')
    .description('back up a running node to one file, with its key, its local data and the content of all pins')
    .option('-o, --output <file>', 'the new file, or - for standard output')
    .option('--secrets', 'write a sealed key unencrypted')
    .option('--no-secrets', 'leave out the key, the passwords of the configuration and the local data')
    .addOption(new Option('--content').hideHelp())
    .option('--no-content', 'leave out the content of the pins')
    .option('--stale', 'use this node’s own copy of the state, without a quorum')
    .action(async ({ output, ...flags }: BackupFlags & { output?: string }) => {
      if (output === undefined)
        throw new CodedError('E_USAGE', 'the backup needs an output file', { hint: kairos('backup -o FILE', '') })
      await (await import('./download.ts')).download(io, output, flags)
    })
  examples(command, 'kairos backup -o one.backup', 'kairos backup verify one.backup')
  registerVerify(command, io)
}

function registerVerify(backup: Command, io: Io): void {
  const command = backup
    .command('verify')
    .description('verify a backup and show what it contains; no node is needed')
    .argument('<file>', 'the backup, or - for standard input')
    .action(async (file: string) => {
      const { chunksOfFile, verifyBackup } = await import('./verify.ts')
      const contents = await verifyBackup(file === '-' ? io.stdin : chunksOfFile(file, io.signal))
      await io.document(backupDocument(contents), () => backupText(contents))
      reportIncomplete(io, contents)
    })
  examples(command, 'kairos backup verify one.backup')
}
