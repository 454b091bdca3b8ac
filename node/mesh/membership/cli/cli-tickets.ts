import type { Command } from 'commander'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { createClient } from '../../../base/cli/client.ts'
import { advise, noteCut, type Io } from '../../../base/cli/io.ts'
import { examples } from '../../../base/cli/program.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { printable, someOf, table } from '../../../base/cli/text.ts'
import { listOpenTickets, TICKET_ID, voidTicket, type TicketList } from '../routes.ts'

const GAPS: Readonly<Record<TicketList['gaps'][number]['reason'], string>> = {
  silent: 'does not answer',
  'too-many': 'has made more tickets than it lists',
}

export function registerTickets(invite: Command, io: Io): void {
  routeVerb(invite, io, listOpenTickets, {
    name: 'ls',
    examples: ['kairos invite ls'],
    text: (document) => (document.tickets.length === 0 ? '' : describe(document)),
    after({ tickets, gaps }) {
      if (tickets.length + gaps.length === 0) io.note('No ticket is open.')
      for (const { name, reason } of gaps) noteCut(io, `The list may lack tickets of ${name}, which ${GAPS[reason]}.`)
    },
  })
  const removing = invite
    .command('rm')
    .description('void a ticket on every node of the cell; the nodes that have joined with it stay')
    .argument('<id>', `an id from ${kairos('invite ls')}, or the ticket or link itself`)
    .action(async (given: string) => {
      const document = await createClient(io).ask(voidTicket, readIdOrTicket(given))
      const { id, wasOpen, joined } = document
      await io.document(document, () => `The ticket ${id} ${wasOpen ? 'is void' : 'was no longer open'}.`)
      const names = printable(someOf(joined.map(({ name }) => name)))
      if (names !== '') advise(io, `Joined with it: ${names}. ${kairos('peer rm NAME')} revokes a node.`)
    })
  examples(removing, 'kairos invite rm 3f9c0a71d2', 'kairos invite rm kairos1…')
}

function readIdOrTicket(given: string): { id: string } | { ticket: string } {
  if (/kairos1/i.test(given)) return { ticket: given }
  if (TICKET_ID.test(given.toLowerCase())) return { id: given.toLowerCase() }
  throw new CodedError('E_INVALID_INPUT', 'this is neither a ticket nor a ticket’s id', {
    hint: `${kairos('invite ls')} lists the ids; give at least four of their characters`,
  })
}

function describe({ tickets }: TicketList): string {
  const rows = tickets.map(({ id, role, cell, issuer, uses, usesLeft, expires }) => [
    id,
    role ?? '?',
    cell ?? '?',
    `${usesLeft} of ${uses}`,
    `${expires.slice(0, 19)}Z`,
    issuer ?? '?',
  ])
  return table(['ID', 'ROLE', 'CELL', 'USES LEFT', 'EXPIRES', 'MADE BY'], rows)
}
