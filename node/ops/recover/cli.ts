import { Option } from 'commander'
import { examples, type Register } from '../../base/cli/program.ts'
import type { RecoverFlags } from './request.ts'

export const register: Register = (program, io, startNode) => {
  const command = program
    .command('recover')
    .description('find out what is wrong with the cell or the chain, say what would be lost, and mend it if you agree')
    .option('--lost <names...>', 'members of this cell, or cells of other operators, that are gone for good')
    .option('--stolen <names...>', 'members of this cell whose keys are in the wrong hands')
    .addOption(
      new Option('--accept <lines...>', 'agree to what this command has printed for another operator').conflicts([
        'lost',
        'stolen',
        'backup',
      ]),
    )
    .option('--backup <file>', 'continue from this backup, because no member has the state of the cell')
    .addOption(
      new Option('--copy', 'this machine is the copy of a cloned node, and gives up its key').conflicts([
        'lost',
        'stolen',
        'backup',
        'accept',
      ]),
    )
    .option('--dry-run', 'only show the plan')
    .option('-y, --yes', 'do not ask, and take only those for lost that you name')
    .action(async (flags: RecoverFlags) => {
      const { recover } = await import('./driver.ts')
      await recover(io, flags, startNode!)
    })
  examples(command, 'kairos recover', 'kairos recover --dry-run --lost alpha-2', 'kairos recover --stolen alpha-3')
}
