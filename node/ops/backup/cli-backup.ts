import type { Command } from 'commander'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Io } from '../../base/cli/io.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import type { BackupFlags } from './download.ts'
import { backupDocument, backupText, reportIncomplete } from './report.ts'

export const register: Register = (program, io) => {
  const command = program
    .command('backup')
    .description('write the agreed state, the chain and the journal of a running node to one file')
    .option('-o, --output <file>', 'the new file, or - for standard output')
    .option('--secrets', 'include the node’s key, which a restore needs to continue the same mesh')
    .option('--content', 'include the content of all pins')
    .option('--stale', 'use this node’s own copy of the state, without a quorum')
    .action(async ({ output, ...flags }: BackupFlags & { output?: string }) => {
      if (output === undefined)
        throw new CodedError('E_USAGE', 'the backup needs a file to go to', { hint: 'kairos backup -o FILE' })
      await (await import('./download.ts')).download(io, output, flags)
    })
  examples(command, 'kairos backup --secrets --content -o one.backup', 'kairos backup verify one.backup')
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
