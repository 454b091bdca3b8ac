// `kairos invite ls` and `invite rm`. Each full node knows the tickets that it has made, and the cell counts their uses.
import { peerIdFromString } from '@libp2p/peer-id'
import { z } from 'zod'
import {
  findTicket,
  isOfSeries,
  listRedeemers,
  listTickets,
  requestOf,
  roster,
  ticketVoid,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import { parseTicket, type Ticket } from '../../../../protocols/admission/index.ts'
import { cellSchema, roleSchema } from '../../../../protocols/admission/names.ts'
import { query } from '../../../../protocols/query/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { someOf } from '../../../base/cli/text.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { QueryAsker } from '../../../base/host/query-topic.ts'
import { ticketIn } from '../invitation.ts'
import { usesCell } from '../of-cell.ts'
import type { TicketList, TicketRow, VoidDocument } from '../routes.ts'
import { MAX_ISSUED } from './issued-tickets.ts'

const ASK_TIMEOUT_MS = 5000
const ID_CHARS = 10

type Terms = Pick<Ticket, 'nonce' | 'uses' | 'expires'>
type Known = Terms & Pick<TicketRow, 'role' | 'cell' | 'issuer'>

/** The id names a ticket, but admits nobody. */
export const ticketId = (nonce: Uint8Array): string => nonce.toHex().slice(0, ID_CHARS)

export function countUsesLeft(tree: Tree, ticket: Terms, now: number): number {
  if (ticket.expires <= now || !isOfSeries(tree, ticket.nonce)) return 0
  const { used, uses } = findTicket(tree, ticket.nonce) ?? { used: 0, uses: ticket.uses }
  return Math.max(0, uses - used)
}

const answerRow = z.object({
  nonce: z.string().regex(/^[\da-f]{32}$/),
  role: roleSchema,
  cell: cellSchema,
  uses: z.int().min(1),
  expires: z.iso.datetime(),
  /** The node has made further tickets that may be open. */
  hasUnlisted: z.boolean(),
})

/** Answers the query `tickets` with the open tickets that this node has made. */
export async function* answerTickets(node: NodeContext, { peer }: Pick<QueryAsker, 'peer'>): AsyncGenerator<unknown> {
  if (peer !== undefined && !usesCell(node, peer))
    throw new CodedError('E_FORBIDDEN', 'a node shows its tickets only to its own cell')
  if (node.cellState === undefined) return
  const [{ tickets, unlistedUntil }, now] = [await node.membership.issued.read(), node.clock.now()]
  for (const ticket of tickets) {
    if (countUsesLeft(node.cellState.tree, ticket, now) === 0) continue
    const [nonce, expires] = [ticket.nonce.toHex(), new Date(ticket.expires).toISOString()]
    yield { ...ticket, id: ticketId(ticket.nonce), nonce, expires, hasUnlisted: unlistedUntil > now }
  }
}

function requireCell({ cellState, membership }: NodeContext) {
  const own = membership.verifier.roster
  if (cellState !== undefined && own !== undefined) return { cellState, own }
  throw new CodedError('E_NOT_IN_ROLE', `a ${membership.self.role} node cannot know the tickets of its cell`, {
    hint: `ask a full node of the cell ${membership.self.cell}`,
  })
}

/** Asks the full nodes that may have made a ticket. The tickets of a node that has left or was revoked are void. */
async function gather(node: NodeContext, signal: AbortSignal): Promise<{ known: Known[]; gaps: TicketList['gaps'] }> {
  const { cellState, own } = requireCell(node)
  const issuers = [...roster(cellState.tree, own.origin)].filter(
    ({ role, status, rights }) => role === 'full' && status === 'active' && rights.length > 0,
  )
  const [known, gaps]: [Map<string, Known>, TicketList['gaps']] = [new Map(), []]
  // The cell also knows of a ticket that no node lists, once somebody has used it.
  for (const record of listTickets(cellState.tree))
    known.set(record.nonce.toHex(), { ...record, role: null, cell: null, issuer: null })
  const ask = async ({ peerId, name }: (typeof issuers)[number]): Promise<void> => {
    try {
      const rows = await fetchTickets(node, peerId, anySignal([signal, AbortSignal.timeout(ASK_TIMEOUT_MS)]))
      for (const { nonce, expires, ...row } of rows)
        known.set(nonce, { ...row, nonce: Buffer.from(nonce, 'hex'), expires: Date.parse(expires), issuer: name })
      if (rows.some(({ hasUnlisted }) => hasUnlisted)) gaps.push({ name, reason: 'too-many' })
    } catch {
      gaps.push({ name, reason: 'silent' })
    }
  }
  await Promise.all(issuers.map(ask))
  return { known: [...known.values()], gaps: gaps.toSorted((a, b) => a.name.localeCompare(b.name)) }
}

async function fetchTickets(node: NodeContext, peerId: string, signal: AbortSignal) {
  const { libp2p } = node.network
  const [peer, isSelf] = [peerIdFromString(peerId), peerId === node.membership.self.peerId]
  if (!isSelf && libp2p.getConnections(peer).length === 0) await node.network.connect(peerId, signal)
  const rows: z.output<typeof answerRow>[] = []
  const answer = isSelf ? answerTickets(node, {}) : query(libp2p, peer, { what: 'tickets', params: {} }, { signal })
  for await (const row of answer) if (rows.push(answerRow.parse(row)) === MAX_ISSUED) break
  return rows
}

/** @throws {CodedError} E_NOT_IN_ROLE, E_NO_QUORUM */
export async function listOpenTickets(node: NodeContext, isStale: boolean, signal: AbortSignal): Promise<TicketList> {
  const { cellState } = requireCell(node)
  if (!isStale) await cellState.read()
  const { known, gaps } = await gather(node, signal)
  const tickets = known
    .toSorted((a, b) => a.expires - b.expires)
    .map((ticket) => ({
      id: ticketId(ticket.nonce),
      role: ticket.role,
      cell: ticket.cell,
      issuer: ticket.issuer,
      uses: ticket.uses,
      usesLeft: countUsesLeft(cellState.tree, ticket, node.clock.now()),
      expires: new Date(ticket.expires).toISOString(),
    }))
  return { tickets: tickets.filter(({ usesLeft }) => usesLeft > 0), gaps, ...(isStale && { stale: true }) }
}

/** @throws {CodedError} E_TICKET_UNKNOWN, E_TICKET_NOT_ISSUER, E_NO_QUORUM, E_OUTCOME_UNKNOWN */
export async function voidTicket(
  node: NodeContext,
  { id, ticket }: { id?: string; ticket?: string },
  signal: AbortSignal,
): Promise<VoidDocument> {
  const { cellState, own } = requireCell(node)
  if ((id === undefined) === (ticket === undefined))
    throw new CodedError('E_INVALID_INPUT', 'give either the id of a ticket or the ticket itself')
  await cellState.read()
  const terms = ticket === undefined ? await findById(node, id!, signal) : readOwnTicket(node, ticket)
  const wasOpen = countUsesLeft(cellState.tree, terms, node.clock.now()) > 0
  // A ticket that looks expired is voided too, because this node's clock may be ahead of the cell's.
  if (countUsesLeft(cellState.tree, terms, 0) > 0)
    await cellState.submit(requestOf(ticketVoid, { nonce: Uint8Array.from(terms.nonce), expires: terms.expires }))
  const joined = listRedeemers(cellState.tree, terms.nonce).flatMap((peerId) => {
    const entry = own.entry(peerId)
    return entry === undefined || entry.status === 'active' ? { peerId, name: entry?.name ?? peerId } : []
  })
  return { id: ticketId(terms.nonce), wasOpen, joined }
}

async function findById(node: NodeContext, id: string, signal: AbortSignal): Promise<Terms> {
  const { known, gaps } = await gather(node, signal)
  const [found, ...others] = known.filter(({ nonce }) => nonce.toHex().startsWith(id))
  if (others.length > 0)
    throw new CodedError('E_INVALID_INPUT', `the ids of several tickets begin with ${id}`, {
      hint: `give the whole id, as ${kairos('invite ls')} shows it`,
    })
  if (found !== undefined) return found
  const unasked = gaps.length === 0 ? '' : `, but ${someOf(gaps.map(({ name }) => name))} may have made one`
  throw new CodedError('E_TICKET_UNKNOWN', `no open ticket with the id ${id} is known${unasked}`, {
    hint: `${kairos('invite ls')} lists the ids, and ${kairos('invite rm TICKET')} voids a ticket that it does not list`,
  })
}

function readOwnTicket(node: NodeContext, pasted: string): Terms {
  const ticket = parseTicket(ticketIn(pasted))
  const isOwn = ticket.mesh === node.membership.meshId && requireCell(node).own.entry(ticket.issuer) !== undefined
  if (isOwn) return ticket
  const issuer = node.membership.member(ticket.issuer)
  throw new CodedError('E_TICKET_NOT_ISSUER', 'no node of this cell has made the ticket, so this cell cannot void it', {
    hint: `run the command on a full node of the cell ${issuer === undefined ? 'that has made it' : issuer.cell}`,
  })
}
