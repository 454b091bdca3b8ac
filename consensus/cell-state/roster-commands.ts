import { z } from 'zod'
import { defineCommand } from './command-table.ts'
import { LEFT } from './departure.ts'
import type { Draft } from './draft.ts'
import { noteShared } from './epochs.ts'
import { peerIdSchema, text } from './fields.ts'
import { grantIssue } from './grants.ts'
import { requireVersion } from './needed-version.ts'
import { members } from './readers.ts'
import { KEY, type Result } from './records.ts'
import {
  amendEntry,
  entryRecord,
  hasRoster,
  progressRecord,
  roleSchema,
  rosterEntry,
  storedOrigin,
  united,
  type Origin,
  type Right,
} from './roster.ts'
import { entries, type Tree } from './tree.ts'

/** One command gives this many certified nodes their entries, so that no command is long. */
const DERIVED_AT_ONCE = 512

/** Starts the roster from the records of members, certificates, grants and revocations. It is repeated until the roster is whole. */
export const rosterDerive = defineCommand({
  type: 'roster-derive',
  since: 8,
  schema: {
    cell: text(32).min(1),
    founders: z.array(z.strictObject({ peerId: peerIdSchema, name: z.string().max(256), role: roleSchema })).max(32),
  },
  /** A full state must still let a member leave, and the entries are bounded by the certificates. */
  grows: 0,
  apply(draft, origin) {
    if (!hasRoster(draft.tree)) begin(draft, origin)
    const { cell, next: from } = draft.get(KEY.rosterProgress, progressRecord)!
    if (from === null) return { ok: true }
    const prefix = KEY.certificate('')
    const found = entries(draft.tree, { prefix, from })
      .take(DERIVED_AT_ONCE + 1)
      .toArray()
    for (const [key] of found.slice(0, DERIVED_AT_ONCE)) amendEntry(draft, key.slice(prefix.length), () => ({}))
    draft.set(KEY.rosterProgress, progressRecord, { cell, next: found[DERIVED_AT_ONCE]?.[0] ?? null })
    return { ok: true }
  },
})

function begin(draft: Draft, origin: Origin): void {
  const known = [...members(draft.tree)]
  for (const { peerId } of [...origin.founders, ...known])
    draft.set(KEY.roster(peerId), entryRecord, rosterEntry(draft.tree, origin, peerId)!)
  draft.set(KEY.rosterProgress, progressRecord, { cell: origin.cell, next: KEY.certificate('') })
  requireVersion(draft, 8)
  noteShared(draft)
  for (const { peerId, status, reason } of known) if (status === 'removed' && reason === LEFT) handOver(draft, peerId)
}

/** Gives a member the right `found`. It gets `issue` too, because the first node of a new cell needs that from it. */
export const rosterGrant = defineCommand({
  type: 'roster-grant',
  since: 8,
  schema: { peerId: peerIdSchema, by: peerIdSchema },
  grows: 1,
  apply: (draft, { peerId, by }) =>
    hasRoster(draft.tree) ? grant(draft, peerId, 'found', by) : { ok: false, code: 'E_MEMBER_UNKNOWN' },
})

function grant(draft: Draft, peerId: string, right: Right, by: string): Result {
  const result = grantIssue(draft, peerId, by)
  if (result.ok) amendEntry(draft, peerId, ({ rights }) => ({ rights: united(rights, [right]) }))
  return result
}

/** Passes on the rights of a member that has left, where no other member has them. */
export function handOver(draft: Draft, from: string): void {
  const origin = storedOrigin(draft.tree)
  if (origin === undefined) return
  for (const right of ['found', 'issue'] as const) {
    const heir = heirOf(draft.tree, origin, from, right)
    if (heir !== undefined) grant(draft, heir, right, from)
  }
}

/** @returns the longest-serving other voter, if no member but `from` has the right */
function heirOf(tree: Tree, origin: Origin, from: string, right: Right): string | undefined {
  const has = (peerId: string): boolean => rosterEntry(tree, origin, peerId)?.rights.includes(right) === true
  const others = [...members(tree)].filter(({ peerId, status }) => peerId !== from && status !== 'removed')
  if (!has(from) || others.some(({ peerId }) => has(peerId))) return undefined
  return others.filter(({ status }) => status === 'voter').sort((a, b) => a.seat - b.seat)[0]?.peerId
}
