// A cell learns of a ticket only when it is redeemed or voided. `certificate-issue` counts its uses.
import { forgetTickets } from './certificates.ts'
import { defineCommand } from './command-table.ts'
import { nonceSchema, whole } from './fields.ts'
import { generationOf } from './generation.ts'
import { KEY, readRecord, textRecord, ticketRecord } from './records.ts'
import { timeResetOf } from './time.ts'
import { entries, type Tree } from './tree.ts'

/** The nonce of a ticket ends with this many bytes of the id of its series. */
const TICKET_MARK_BYTES = 6

type TicketRecord = ReturnType<typeof ticketRecord.decode>

/**
 * Leaves a ticket no use. The nodes that have redeemed it keep their certificates. Every release reads the record as that
 * of a spent ticket, and forgets it like one.
 */
export const ticketVoid = defineCommand({
  type: 'ticket-void',
  since: 10,
  schema: { nonce: nonceSchema, expires: whole },
  grows: 2,
  apply(draft, { nonce, expires }) {
    forgetTickets(draft)
    const before = draft.get(KEY.ticket(nonce), ticketRecord) ?? { nonce, expires, used: 0 }
    draft.set(KEY.ticket(nonce), ticketRecord, { ...before, uses: 0 })
    draft.set(KEY.ticketEnd(before.expires, nonce), textRecord, KEY.ticket(nonce))
    return { ok: true }
  },
})

/** @returns undefined for a ticket that was neither redeemed nor voided */
export function findTicket(tree: Tree, nonce: Uint8Array): TicketRecord | undefined {
  return readRecord(tree, KEY.ticket(nonce), ticketRecord)
}

/** Lists the tickets that were redeemed or voided, until they are forgotten. */
export function* listTickets(tree: Tree): Generator<TicketRecord> {
  for (const [, bytes] of entries(tree, { prefix: 'ticket-end/' })) {
    const record = readRecord(tree, textRecord.decode(bytes), ticketRecord)
    if (record !== undefined) yield record
  }
}

/** Lists the nodes that have joined with a ticket. */
export function listRedeemers(tree: Tree, nonce: Uint8Array): string[] {
  const prefix = KEY.redemption(nonce, '')
  return [...entries(tree, { prefix })].map(([key]) => key.slice(prefix.length))
}

/**
 * Returns the bytes with which the nonce of a valid ticket ends. A new generation and a reset of the cell's time each
 * begin a series of tickets, and only the latest series is valid.
 */
export function ticketMark(tree: Tree): Uint8Array {
  const [generation, reset] = [generationOf(tree), timeResetOf(tree)]
  const series = reset !== undefined && reset.index > (generation?.index ?? 0) ? reset.series : generation?.id
  return series?.slice(-TICKET_MARK_BYTES) ?? new Uint8Array()
}

export function isOfSeries(tree: Tree, nonce: Uint8Array): boolean {
  const mark = ticketMark(tree)
  return mark.every((byte, at) => byte === nonce[nonce.length - mark.length + at])
}
