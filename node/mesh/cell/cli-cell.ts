import type { Command } from 'commander'
import type { Io } from '../../base/cli/io.ts'
import { examples, listArgument, type Register } from '../../base/cli/program.ts'
import { routeVerb } from '../../base/cli/route-verb.ts'
import { printable } from '../../base/cli/text.ts'
import { EXIT } from '../../base/host/error-kinds.ts'
import type { RecoverFlags } from './recovery/recover.ts'
import { limitVoters, showCell, takeSnapshot, transferLeadership } from './routes.ts'
import { cellText } from './text.ts'

export const register: Register = (program, io) => {
  const cell = program.command('cell').description('manage the cell, the Raft cluster of one operator’s full nodes')
  examples(cell, 'kairos cell status')
  routeVerb(cell, io, showCell, {
    name: 'status',
    isDefault: true,
    description: 'show the cell as this node sees it; exit code 5 if it has no leader or has a problem',
    examples: ['kairos cell status', 'kairos cell status --json'],
    text: cellText,
    exitCode: ({ leader, problem }) => (leader !== null && problem === null ? EXIT.ok : EXIT.unhealthy),
  })
  routeVerb(cell, io, transferLeadership, {
    arguments: ['peer'],
    description: 'transfer leadership to a member (peer id or name), by default the most suitable one',
    examples: ['kairos cell transfer', 'kairos cell transfer alpha-2'],
    text: ({ name }) => printable(`${name} leads`),
  })
  routeVerb(cell, io, limitVoters, {
    description: 'set how many members may vote; further full nodes stay learners',
    examples: ['kairos cell voters 7'],
    text: ({ most, voters }) =>
      `the cell promotes learners while it has fewer than ${most} voters; it has ${voters}, and none loses its vote`,
  })
  routeVerb(cell, io, takeSnapshot, {
    description: 'take a snapshot of the agreed state now, so that the log can be compacted',
    examples: ['kairos cell snapshot'],
    text: ({ root, index }) => `${root} at ${index}`,
  })
  registerRecovery(cell, io)
}

/** These verbs open the stores of a stopped node, so their code is loaded only when one of them runs. */
function registerRecovery(cell: Command, io: Io): void {
  const recover = cell
    .command('recover')
    .description('make this stopped node the only voter of a cell that has permanently lost its quorum')
    .option('-y, --yes', 'do not ask')
    .option('--dry-run', 'show what would be kept and what may be lost, and change nothing')
    .option('--rm <peers>', 'also revoke these lost or stolen nodes (comma-separated peer ids or names)', listArgument)
    .action(async (flags: RecoverFlags) => (await import('./recovery/recover.ts')).recoverCell(io, flags))
  examples(recover, 'kairos cell recover --dry-run', 'kairos cell recover --yes --rm alpha-2,alpha-3')
  const rejoin = cell
    .command('rejoin')
    .description('set aside this stopped node’s copy of the cell’s state; the node joins its cell again when it starts')
    .option('-y, --yes', 'do not ask')
    .action(async (flags: { yes?: true }) => (await import('./recovery/recover.ts')).rejoinCell(io, flags))
  examples(rejoin, 'kairos cell rejoin --yes')
}
