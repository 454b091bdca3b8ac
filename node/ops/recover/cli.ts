import { Option } from 'commander'
import { examples, type Register } from '../../base/cli/program.ts'
import type { RecoverFlags } from './request.ts'

const FLAGS = [
  'lost',
  'stolen',
  'accept',
  'backup',
  'copy',
  'keep',
  'import',
  'discard',
  'line',
  'newKey',
  'newStore',
  'cancel',
]

function alone(flag: string, description: string): Option {
  const option = new Option(flag, description)
  return option.conflicts(FLAGS.filter((name) => name !== option.attributeName()))
}

export const register: Register = (program, io, startNode) => {
  const command = program
    .command('recover')
    .description('find out what is wrong with the cell or the chain, say what would be lost, and mend it if you agree')
    .option('--lost <names...>', 'members of this cell, or cells of other operators, that are gone for good')
    .option('--stolen <names...>', 'members of this cell whose keys are in the wrong hands')
    .addOption(
      new Option(
        '--accept <request...>',
        'agree to another node’s request, given as its five words or its recovery line',
      ).conflicts(['lost', 'stolen', 'backup']),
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
    .addOption(
      new Option('--keep <node>', 'if the cell has two histories, keep the one that this node has').conflicts([
        'backup',
        'copy',
      ]),
    )
    .option(
      '--displace <names...>',
      'with --accept: signers of the requesting cell to remove, although they still answer',
    )
    .addOption(alone('--import', 'import the pins, names and keys of a history that this node has given up'))
    .addOption(alone('--discard', 'discard the pins, names and keys that --import would import'))
    .addOption(alone('--line', 'print the recovery line with which another node can admit this one'))
    .addOption(alone('--new-key', 'continue the cell from this node under a new key, because its key is revoked'))
    .addOption(alone('--new-store <names...>', 'give up these stores, such as blocks, whose drive is gone for good'))
    .addOption(alone('--cancel', 'withdraw from a recovery that is not finished'))
    .option('--dry-run', 'only show the plan')
    .option('-y, --yes', 'do not ask, and treat only the nodes that you name as lost')
    .action(async (flags: RecoverFlags) => {
      const { recover } = await import('./driver.ts')
      await recover(io, flags, startNode!)
    })
  examples(
    command,
    'kairos recover',
    'kairos recover --dry-run --lost alpha-2',
    'kairos recover --stolen alpha-3',
    'kairos recover --line',
  )
}
