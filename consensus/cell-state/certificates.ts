import { z } from 'zod'
import { defineCommand } from './command-table.ts'
import type { Draft } from './draft.ts'
import { certificateSchema, nonceSchema, peerIdSchema, reasonSchema, text, whole } from './fields.ts'
import { dropLabels } from './labels.ts'
import { MAX_FORGOTTEN_AT_ONCE, MAX_TICKET_USES, REDEMPTION_GRACE_MS } from './limits.ts'
import { removeMember } from './members.ts'
import {
  certificateRecord,
  counterRecord,
  KEY,
  revocationRecord,
  textRecord,
  ticketRecord,
  type Result,
} from './records.ts'
import { amendEntry, factsIn, hasRoster, storedOrigin, united } from './roster.ts'
import { markSleeper } from './sleepers.ts'

/**
 * `issuer` is the node that signed the ticket. `expires` is in Unix milliseconds, and is compared with the state
 * machine's own time.
 */
const ticketSchema = z.strictObject({
  issuer: peerIdSchema,
  nonce: nonceSchema,
  uses: z.int().min(1).max(MAX_TICKET_USES),
  expires: whole,
})
type Ticket = z.infer<typeof ticketSchema>

/**
 * Records a certificate and its name. With a ticket, this is a redemption: a subject that redeems again gets its
 * earlier certificate from any node, and a ticket serves no more subjects than it has uses. A spent ticket takes no
 * name, and a name that is taken spends no use. A node's tickets end with its membership.
 */
const certificateIssue = defineCommand({
  type: 'certificate-issue',
  since: 1,
  schema: {
    ticket: ticketSchema,
    subject: peerIdSchema,
    issuer: peerIdSchema,
    certificate: certificateSchema,
    name: text(64).min(1),
  },
  /** The peer's certificate and name, the name's record, the ticket, its expiry and the redemption. */
  grows: 6,
  apply(draft, { subject, issuer, certificate, ticket, name }) {
    forgetTickets(draft)
    if (draft.has(KEY.revocation(subject)) || draft.has(KEY.revocation(issuer)))
      return { ok: false, code: 'E_CERT_REVOKED' }
    const known = redeemed(draft, ticket, subject)
    if (known !== undefined) return known
    if (draft.has(KEY.revocation(ticket.issuer))) return { ok: false, code: 'E_TICKET_RIGHTS' }
    const keepsName = keepsNewName(draft, subject, certificate)
    if (!keepsName && !takeName(draft, name, subject)) return { ok: false, code: 'E_NAME_TAKEN' }
    if (!keepsName) endRenaming(draft, subject)
    const record = { certificate, issuer, issued: draft.time }
    spend(draft, ticket)
    draft.set(KEY.redemption(ticket.nonce, subject), certificateRecord, record)
    draft.set(KEY.certificate(subject), certificateRecord, record)
    amendEntry(draft, subject, (entry, cell) => {
      const facts = factsIn(certificate, cell)
      if (facts === undefined) return {}
      // A node that has left has only what its new ticket gives. One that was merely away keeps its rights.
      const kept = entry.status === 'left' ? [] : entry.rights
      const rights = facts.role === 'full' ? united(kept, facts.rights) : []
      return { ...facts, ...(keepsName && { name: entry.name }), rights, certificate, status: 'active' }
    })
    return { ok: true, certificate }
  },
})

/** @returns the result when nothing is to be issued any more */
function redeemed(draft: Draft, ticket: Ticket, subject: string): Result | undefined {
  const before = draft.get(KEY.redemption(ticket.nonce, subject), certificateRecord)
  if (before !== undefined) return { ok: true, certificate: before.certificate }
  if (ticket.expires <= draft.time) return { ok: false, code: 'E_TICKET_EXPIRED' }
  const { used, uses } = usesOf(draft, ticket)
  return used < uses ? undefined : { ok: false, code: 'E_TICKET_USED' }
}

export function spend(draft: Draft, ticket: Ticket): void {
  const { nonce } = ticket
  const before = usesOf(draft, ticket)
  draft.set(KEY.ticket(nonce), ticketRecord, { ...before, used: before.used + 1 })
  draft.set(KEY.ticketEnd(before.expires, nonce), textRecord, KEY.ticket(nonce))
}

/** The ticket's terms are those of its first redemption. */
function usesOf(draft: Draft, ticket: Ticket) {
  const { nonce, uses, expires } = ticket
  return draft.get(KEY.ticket(nonce), ticketRecord) ?? { nonce, uses, expires, used: 0 }
}

/** Time never goes back, so a ticket that is forgotten stays void. */
export function forgetTickets(draft: Draft): void {
  let left = MAX_FORGOTTEN_AT_ONCE
  for (const [end, bytes] of draft.entries('ticket-end/')) {
    if (Number(end.split('/')[1]) + REDEMPTION_GRACE_MS > draft.time) return
    const ticket = textRecord.decode(bytes)
    for (const [key] of draft.entries(`${ticket}/`)) {
      if (left-- === 0) return
      draft.delete(key)
    }
    draft.delete(ticket)
    draft.delete(end)
  }
}

/** Revocation is permanent: the key is never certified again. The node also loses its name, its labels and its vote. */
export const certificateRevoke = defineCommand({
  type: 'certificate-revoke',
  since: 1,
  schema: { peerId: peerIdSchema, by: peerIdSchema, reason: reasonSchema },
  grows: 0,
  apply(draft, { peerId, by, reason }) {
    if (draft.has(KEY.revocation(peerId))) return { ok: true }
    if (draft.has(KEY.member(peerId))) {
      const removed = removeMember(draft, peerId, reason)
      if (!removed.ok) return removed
    }
    amendEntry(draft, peerId, () => ({ status: 'revoked' }))
    // A member that a generation has left behind still has its labels.
    if (hasRoster(draft.tree)) dropLabels(draft, peerId)
    draft.set(KEY.revocation(peerId), revocationRecord, { by, reason, time: draft.time })
    draft.delete(KEY.certificate(peerId))
    markSleeper(draft, peerId, false)
    freeName(draft, peerId)
    endRenaming(draft, peerId)
    return { ok: true }
  },
})

export const CERTIFICATE_COMMANDS = [certificateIssue, certificateRevoke] as const

/**
 * One name for each peer, one peer for each name; a new name frees the old one.
 * @returns whether the peer now has the name
 */
export function takeName(draft: Draft, name: string, peerId: string): boolean {
  const holder = draft.get(KEY.name(name), textRecord)
  if (holder !== undefined) return holder === peerId
  freeName(draft, peerId)
  draft.set(KEY.name(name), textRecord, peerId)
  draft.set(KEY.nameOf(peerId), textRecord, name)
  return true
}

/** A renamed node still has its first name in its configuration, and asks for that when it joins again. */
function keepsNewName(draft: Draft, peerId: string, certificate: Uint8Array): boolean {
  if (!draft.has(KEY.renamed(peerId))) return false
  const [{ cell }, before] = [storedOrigin(draft.tree)!, draft.get(KEY.certificate(peerId), certificateRecord)]
  return before === undefined || factsIn(before.certificate, cell)?.name === factsIn(certificate, cell)?.name
}

function endRenaming(draft: Draft, peerId: string): void {
  if (!draft.has(KEY.renamed(peerId))) return
  draft.delete(KEY.renamed(peerId))
  draft.set(KEY.namesVersion, counterRecord, draft.index)
}

function freeName(draft: Draft, peerId: string): void {
  const name = draft.get(KEY.nameOf(peerId), textRecord)
  if (name === undefined) return
  draft.delete(KEY.name(name))
  draft.delete(KEY.nameOf(peerId))
}
