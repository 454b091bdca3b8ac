// The replacement of a member, as a durable intent beside the roster (adr/0002-one-roster.md).
import { z } from 'zod'
import { spend } from './certificates.ts'
import { defineCommand } from './command-table.ts'
import { formatDeparture, readDeparture } from './departure.ts'
import type { Draft } from './draft.ts'
import { defineFeatureMap } from './feature-map.ts'
import { nonceSchema, peerIdSchema, whole } from './fields.ts'
import { generationOf } from './generation.ts'
import { grantIssue } from './grants.ts'
import { MAX_LABELS, MAX_MEMBERS } from './limits.ts'
import { memberSleeps } from './members.ts'
import { requireVersion } from './needed-version.ts'
import { labelsOf, memberOf, revocationOf } from './readers.ts'
import { KEY, memberRecord, textRecord, type Result } from './records.ts'
import { amendEntry, rosterEntry, storedOrigin, united, type RosterEntry } from './roster.ts'
import { sleeps } from './sleepers.ts'
import { entries, type Tree } from './tree.ts'

export const MAX_NOTE_CHARS = 300
const note = z.string().max(MAX_NOTE_CHARS)
const UNKNOWN = { ok: false, code: 'E_REPLACEMENT_UNKNOWN' } as const

const replacement = z.object({
  /** The ticket whose redeemer is the successor, and the member that issued it. */
  nonce: nonceSchema,
  expires: whole,
  by: peerIdSchema,
  generation: whole,
  /** The operator has agreed that the old member is revoked even if it does not answer. Its return takes that back. */
  acceptsLoss: z.boolean(),
  /** The old member's own operator has agreed to the successor. */
  isAgreed: z.boolean(),
  /** The old member acknowledges no more readings, so that its backlog can end. */
  isClosed: z.boolean(),
  wasDraining: z.boolean(),
  /** Present once the successor has the old member's labels. */
  successor: peerIdSchema.exactOptional(),
  /** How often the successor has asked for the hand-over, and the last request that the old member has served. */
  asked: whole,
  served: whole,
  /** What the successor waits for, and why the old member cannot hand over. Both are only shown to people. */
  waiting: note,
  obstacle: note,
})
export type Replacement = z.output<typeof replacement>

/** By the peer id of the old member. */
export const replacements = defineFeatureMap('successor', replacement, { maxKeys: MAX_MEMBERS, maxBytes: 262_144 })

/** The rank that a successor has inherited. It ends with the incarnation that has this Raft id. */
const ranks = defineFeatureMap('successor-rank', z.object({ id: whole, rank: whole }), {
  maxKeys: MAX_MEMBERS,
  maxBytes: 16_384,
})

/** The order in which members become validators: by Raft id, with a successor right after its predecessor. */
export function seniorityOf(tree: Tree, { peerId, id }: { peerId: string; id: number }): number {
  const inherited = ranks.get(tree, peerId)
  return inherited?.id === id ? inherited.rank + 0.5 : id
}

/** @returns the node that has redeemed the ticket */
export function successorIn(tree: Tree, old: string, { successor, nonce }: Replacement): string | undefined {
  if (successor !== undefined) return successor
  const prefix = KEY.redemption(nonce, '')
  const [key] = entries(tree, { prefix }).next().value ?? []
  return key === prefix + old ? undefined : key?.slice(prefix.length)
}

/** Lists the nodes that have redeemed the ticket of a replacement. */
export function listSuccessors(tree: Tree): string[] {
  return [...replacements.entries(tree)].flatMap(([old, record]) => successorIn(tree, old, record) ?? [])
}

/** The reason with which a successor removes and revokes the old member. */
export const replacedBy = (successor: string): string => formatDeparture({ reason: 'replaced', successor })

/** Whether a replacement has nothing left to do, or must not go on. */
export function isOver(tree: Tree, old: string, record: Replacement, time: number): boolean {
  const successor = successorIn(tree, old, record)
  // A state that has gone back must not revoke anybody by itself.
  if (record.generation !== (generationOf(tree)?.number ?? 0)) return true
  if (entryOf(tree, old)?.status !== 'active') return true
  // A revocation voids the issuer's tickets. Unless the issuer was only replaced, a thief may have chosen the successor.
  const revoked = revocationOf(tree, record.by)
  if (revoked !== undefined && (successor === undefined || readDeparture(revoked.reason).reason !== 'replaced'))
    return true
  return successor === undefined ? record.expires <= time : entryOf(tree, successor)?.status !== 'active'
}

/** Whether a member has made its last hand-over, so that what it stores from now on may be lost. */
export function hasHandedOver(tree: Tree, peerId: string): boolean {
  return replacements.get(tree, peerId)?.isClosed === true
}

/**
 * Whether a member that was taken for lost can still take that back. After the request for its last hand-over the
 * successor may be revoking it, and gets the remaining rights only because of the accepted loss.
 */
export function mayReturn({ acceptsLoss, asked }: Replacement): boolean {
  return acceptsLoss && asked <= 1
}

/** The rights of the old member that another member lacks. */
export function rightsBeyond(tree: Tree, old: string, other: string): RosterEntry['rights'] {
  const has = entryOf(tree, other)?.rights ?? []
  return (entryOf(tree, old)?.rights ?? []).filter((right) => !has.includes(right))
}

function entryOf(tree: Tree, peerId: string): RosterEntry | undefined {
  const origin = storedOrigin(tree)
  return origin && rosterEntry(tree, origin, peerId)
}

const named = { old: peerIdSchema, nonce: nonceSchema }

function recordOf({ tree }: Draft, { old, nonce }: { old: string; nonce: Uint8Array }): Replacement | undefined {
  const record = replacements.get(tree, old)
  return record !== undefined && Buffer.compare(record.nonce, nonce) === 0 ? record : undefined
}

/** Names the ticket of a member's successor. It voids an earlier ticket that nobody has redeemed. */
export const successorInvite = defineCommand({
  type: 'successor-invite',
  since: 8,
  schema: { ...named, expires: whole, by: peerIdSchema, acceptsLoss: z.boolean() },
  grows: 4,
  apply(draft, { old, nonce, expires, by, acceptsLoss }) {
    const { tree, time } = draft
    const [member, entry] = [memberOf(tree, old), entryOf(tree, old)]
    if (member === undefined || entry?.status !== 'active') return { ok: false, code: 'E_MEMBER_UNKNOWN' }
    for (const [other, record] of replacements.entries(tree)) {
      const successor = isOver(tree, other, record, time) ? undefined : successorIn(tree, other, record)
      if (successor !== undefined && (other === old || successor === old))
        return { ok: false, code: 'E_REPLACEMENT_BEGUN' }
    }
    end(draft, old)
    const generation = generationOf(tree)?.number ?? 0
    const wasDraining = memberOf(draft.tree, old)?.draining === true
    const progress = { isAgreed: by === old, isClosed: false, asked: 0, served: 0, waiting: '', obstacle: '' }
    return replacements.set(draft, old, { nonce, expires, by, generation, acceptsLoss, wasDraining, ...progress })
  },
})

/**
 * Gives the successor the old member's labels and rank, and asks the old member to hand over what it has. Unless the old
 * member has agreed, the successor gets only those rights that the issuer of its ticket has too.
 */
export const successorInherit = defineCommand({
  type: 'successor-inherit',
  since: 8,
  schema: named,
  grows: MAX_LABELS + 4,
  returns: z.int(),
  apply(draft, fields) {
    const { old } = fields
    const record = recordOf(draft, fields)
    if (record === undefined || isOver(draft.tree, old, record, draft.time)) return UNKNOWN
    const successor = successorIn(draft.tree, old, record)
    const member = successor === undefined ? undefined : memberOf(draft.tree, successor)
    if (member === undefined || member.status === 'removed') return { ok: false, code: 'E_MEMBER_UNKNOWN' }
    const result = replacements.set(draft, old, { ...record, successor: member.peerId, asked: record.asked + 1 })
    if (!result.ok) return result
    inheritRights(draft, old, member.peerId, record.isAgreed ? [] : rightsBeyond(draft.tree, old, record.by))
    inheritLabels(draft, old, member.peerId)
    for (const peerId of ranks.keys(draft.tree).toArray())
      if (memberOf(draft.tree, peerId)?.status === 'removed' && peerId !== old) ranks.delete(draft, peerId)
    const rank = Math.floor(seniorityOf(draft.tree, memberOf(draft.tree, old)!))
    if (rank < member.id) ranks.set(draft, member.peerId, { id: member.id, rank })
    return { ok: true, value: record.asked + 1 }
  },
})

function inheritRights(draft: Draft, old: string, successor: string, withheld: readonly string[] = []): void {
  const rights = entryOf(draft.tree, old)!.rights.filter((right) => !withheld.includes(right))
  if (rights.length === 0) return
  grantIssue(draft, successor, old)
  amendEntry(draft, successor, (entry) => ({ rights: united(entry.rights, rights) }))
}

/** A label that the successor has already stays as it is. */
function inheritLabels(draft: Draft, old: string, successor: string): void {
  const room = MAX_LABELS - labelsOf(draft.tree, successor).toArray().length
  const lacking = labelsOf(draft.tree, old).filter(({ key }) => !draft.has(KEY.label(successor, key)))
  for (const { key, value } of lacking.take(room).toArray()) draft.set(KEY.label(successor, key), textRecord, value)
}

export const successorUpdate = defineCommand({
  type: 'successor-update',
  since: 8,
  schema: {
    ...named,
    change: z.strictObject({
      acceptsLoss: z.boolean().exactOptional(),
      isAgreed: z.literal(true).exactOptional(),
      isClosed: z.literal(true).exactOptional(),
      served: whole.exactOptional(),
      waiting: note.exactOptional(),
      obstacle: note.exactOptional(),
    }),
  },
  grows: 0,
  apply(draft, fields) {
    const record = recordOf(draft, fields)
    if (record === undefined) return UNKNOWN
    if (fields.change.acceptsLoss === false && !mayReturn(record)) return { ok: true }
    return replacements.set(draft, fields.old, { ...record, ...fields.change })
  },
})

/**
 * A successor joins as a member that sleeps, so the cell depends neither on its vote nor on its copies. This command ends
 * that, and drains the old member. It is one command so that it cannot take effect after a cancellation.
 */
export const successorPromote = defineCommand({
  type: 'successor-promote',
  since: 9,
  schema: named,
  grows: 0,
  apply(draft, fields) {
    const [{ old }, record] = [fields, recordOf(draft, fields)]
    if (record?.successor === undefined || isOver(draft.tree, old, record, draft.time)) return UNKNOWN
    const member = draft.get(KEY.member(old), memberRecord)!
    if (member.status !== 'removed') draft.set(KEY.member(old), memberRecord, { ...member, draining: true })
    // A node of an earlier release that joins later could get a vote, and then halt at this entry.
    requireVersion(draft, 9)
    return sleeps(draft.tree, old) ? { ok: true } : memberSleeps.apply(draft, { peerId: record.successor, on: false })
  },
})

/**
 * Forgets a replacement that is finished or cancelled. The successor of a lost member gets the remaining rights only now,
 * so that nobody obtains them without the revocation, which the whole mesh sees.
 */
export const successorEnd = defineCommand({
  type: 'successor-end',
  since: 8,
  schema: named,
  /** A void ticket adds two entries for a time, but a full state must still let a replacement end. */
  grows: 0,
  apply: (draft, fields) => (recordOf(draft, fields) === undefined ? { ok: true } : end(draft, fields.old)),
})

/** Voids the ticket, and lets a member that stays hold copies again. */
function end(draft: Draft, old: string): Result {
  const record = replacements.get(draft.tree, old)
  if (record === undefined) return { ok: true }
  const { nonce, expires, by, successor, wasDraining } = record
  const isReplaced = successor !== undefined && revocationOf(draft.tree, old)?.reason === replacedBy(successor)
  if (isReplaced && (record.isAgreed || record.acceptsLoss) && entryOf(draft.tree, successor)?.status === 'active')
    inheritRights(draft, old, successor)
  if (expires > draft.time && !draft.has(KEY.ticket(nonce))) spend(draft, { issuer: by, nonce, uses: 1, expires })
  const { draining, ...member } = draft.get(KEY.member(old), memberRecord)!
  if (draining === true && successor !== undefined && !wasDraining) draft.set(KEY.member(old), memberRecord, member)
  return replacements.delete(draft, old)
}
