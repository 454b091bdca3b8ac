import { kairos } from '../../../protocols/shared/advice.ts'
import { createClient } from '../../base/cli/client.ts'
import { forThisNode } from '../../base/cli/io.ts'
import { narrowTable } from '../../base/cli/narrow.ts'
import { defaultVerb, examples, longFlag, type Register } from '../../base/cli/program.ts'
import { routeVerb } from '../../base/cli/route-verb.ts'
import { printable } from '../../base/cli/text.ts'
import { commandCell, receivedText } from './received-text.ts'
import { confirmShares, endShare, listShares, shareAll, type ShareRow } from './routes.ts'

const HEADER = ['KIND', 'NAME', 'WITH', 'ENDS BY']

const nameOf = ({ name, label }: ShareRow): string => printable(label ?? name)

const readersOf = ({ audience, isUnconfirmed }: ShareRow): string =>
  `${audience.join(',')}${isUnconfirmed ? ' (unconfirmed)' : ''}`

export const register: Register = (program, io) => {
  const share = program
    .command('share')
    .description('list and end shares with other cells; the flag --share of other commands creates them')
  examples(share, 'kairos add -r survey --share beta', 'kairos share ls', 'kairos share rm pin survey')
  const ls = longFlag(defaultVerb(share, 'ls'), io)
    .description('list everything that leaves this cell, and what other cells share with it')
    .action(async () => {
      const document = await createClient(io).ask(listShares, { received: true })
      await io.document(document, (width) => {
        const rows = document.shares.map((one) => [one.kind, nameOf(one), readersOf(one), commandCell(io, one.ending)])
        const own = narrowTable(HEADER, rows, width, { drop: ['ENDS BY'] })
        return own + (document.received ? receivedText(io, document.received, width) : '')
      })
    })
  examples(ls, 'kairos share ls --json')
  routeVerb(share, io, endShare, {
    arguments: ['kind', 'name'],
    flags: { from: { value: 'cells' } },
    examples: ['kairos share rm pin survey', 'kairos share rm name survey --from beta', 'kairos share rm all'],
    text: ({ ended }) =>
      ended
        .map(
          (one) =>
            `The share of ${one.kind} ${one.name === '*' ? 'data' : nameOf(one)} with ${one.audience.join(', ')} has ended.`,
        )
        .join('\n'),
  })
  routeVerb(share, io, confirmShares, {
    arguments: ['kind', 'name'],
    description:
      'after a restore or a recovery, confirm the nodes, public pins and shares that `share ls` shows as unconfirmed',
    examples: ['kairos share confirm', 'kairos share confirm node laptop'],
    warning: () =>
      `This also brings back any access that you took away in the time that the cell has lost. ${kairos('share ls')} lists it.`,
    text: ({ confirmed }) =>
      confirmed.map((one) => `Confirmed: ${one.kind} ${nameOf(one)}`).join('\n') || 'Nothing is unconfirmed.',
  })
  routeVerb(share, io, shareAll, {
    description: 'share all present and future data of this cell with the mesh, except keys, topics and journals',
    examples: ['kairos share all', 'kairos share all --share beta'],
    flags: { share: { value: 'cells' } },
    warning: () => 'Other operators will be able to read and keep everything that this cell stores.',
    text: ({ audience }) =>
      forThisNode(
        io,
        audience.length === 0
          ? `The cell shares only what ${kairos('share ls')} lists.`
          : `The cell shares all its data with ${audience.join(', ')}, until you run ${kairos('share rm all')}.`,
      ),
  })
}
