import { Option, type Command } from 'commander'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Io } from '../../base/cli/io.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { pcrsOption, tpmOption } from '../../base/tpm/options.ts'
import type { SealFlags, UnsealFlags } from './run-seal.ts'

const BACKUP = `a file from ${kairos('key export')} or ${kairos('backup --secrets')}, or - for standard input`
const FORCE = 'accept a node directory that was restored from an older copy'

export const register: Register = (key, io) => {
  registerSeal(key, io)
  const unseal = key
    .command('unseal')
    .description('store the key of a stopped node unencrypted again')
    .option('--backup <file>', `take the key from this backup, if the seal does not open: ${BACKUP}`)
    .option('--force', FORCE)
    .action(async (flags: UnsealFlags) => (await import('./run-seal.ts')).runUnseal(io, flags))
  examples(unseal, 'kairos key unseal', 'kairos key unseal --backup /media/stick/node-key.backup')
}

function registerSeal(key: Command, io: Io): void {
  const command = key
    .command('seal')
    .description('encrypt the key of a stopped node, so that a stolen disk does not give it away')
    .addOption(tpmOption('seal it with this TPM, so that the node starts unattended'))
    .addOption(
      pcrsOption('the measurements that must not change; by default those of the old seal, or 7').conflicts(
        'passphrase',
      ),
    )
    .addOption(new Option('--passphrase', 'seal it with a passphrase, which each start asks for').conflicts('tpm'))
    .option('--backup <file>', `the key’s backup, which must exist first: ${BACKUP}`)
    .option('--force', FORCE)
    .action(async ({ backup, ...flags }: Partial<SealFlags> & { passphrase?: true }) => {
      if (flags.tpm === undefined && flags.passphrase === undefined)
        throw new CodedError('E_USAGE', 'no method of sealing the key was given', {
          hint: 'add --tpm or --passphrase',
        })
      if (backup === undefined)
        throw new CodedError(
          'E_USAGE',
          'a key can be sealed only after a backup, because the node would be lost if the seal failed to open',
          {
            hint: `run ${kairos('key export -o FILE')} with a file on another disk, and add --backup FILE`,
          },
        )
      await (await import('./run-seal.ts')).runSeal(io, { ...flags, backup })
    })
  examples(
    command,
    'kairos key seal --tpm --backup /media/stick/node-key.backup',
    'kairos key seal --passphrase --backup /media/stick/one.backup',
  )
}
