import { z } from 'zod'
import { defineCodec } from '../../protocols/shared/codec.ts'
import { defineCommand } from './command-table.ts'
import type { Draft } from './draft.ts'
import { peerIdSchema, whole } from './fields.ts'
import { MAX_GRANTS, MAX_VALUE_BYTES } from './limits.ts'
import { KEY, memberRecord, type Result } from './records.ts'
import { amendEntry, united } from './roster.ts'
import { entries, get, type Tree } from './tree.ts'

const PREFIX = KEY.grant('')
const grantRecord = defineCodec('state grant', MAX_VALUE_BYTES, z.strictObject({ by: peerIdSchema, time: whole }))

/** Only old logs have this command, which limits the number of grants. */
export const memberGrant = defineCommand({
  type: 'member-grant-issue',
  since: 5,
  schema: { peerId: peerIdSchema, by: peerIdSchema },
  grows: 1,
  apply: (draft, { peerId, by }) => grantIssue(draft, peerId, by, MAX_GRANTS),
})

/** Gives a member the right `issue`. The command has no field for a right, so it can never give `found`. */
export const memberGrantMore = defineCommand({
  type: 'member-grant-more',
  since: 7,
  schema: memberGrant.schema,
  grows: 1,
  apply: (draft, { peerId, by }) => grantIssue(draft, peerId, by),
})

/** The record outlives the membership, because the certificates that the member signed still start from it. */
export function grantIssue(draft: Draft, peerId: string, by: string, limit = Infinity): Result {
  const member = draft.get(KEY.member(peerId), memberRecord)
  if (member === undefined || member.status === 'removed') return { ok: false, code: 'E_MEMBER_UNKNOWN' }
  if (!isGranted(draft.tree, peerId)) {
    if (grantees(draft.tree).length >= limit) return { ok: false, code: 'E_GRANTS_FULL' }
    draft.set(PREFIX + peerId, grantRecord, { by, time: draft.time })
  }
  amendEntry(draft, peerId, ({ rights }) => ({ rights: united(rights, ['issue']) }))
  return { ok: true }
}

/** Whether the cell has ever granted this node the right `issue`. */
export function isGranted(tree: Tree, peerId: string): boolean {
  return get(tree, PREFIX + peerId) !== undefined
}

/** @returns the peer ids of all nodes that the cell has ever granted the right `issue`, the newest first */
export function grantees(tree: Tree): string[] {
  return [...entries(tree, { prefix: PREFIX })]
    .map(([key, value]) => ({ peerId: key.slice(PREFIX.length), time: grantRecord.decode(value).time }))
    .sort((a, b) => b.time - a.time)
    .map(({ peerId }) => peerId)
}
