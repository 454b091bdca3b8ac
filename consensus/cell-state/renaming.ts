// A member's name in the roster can differ from the one in its certificate, which never changes.
import { defineCommand } from './command-table.ts'
import { takeName } from './certificates.ts'
import { peerIdSchema, text } from './fields.ts'
import { MAX_RENAMED } from './limits.ts'
import { counterRecord, KEY, readRecord } from './records.ts'
import { amendEntry, rosterEntry, rosterName, storedOrigin } from './roster.ts'
import { entries, get, type Tree } from './tree.ts'

/** `folded` is the form of the name that must be unique. It is a field because Unicode's rules change between releases. */
export const rosterRename = defineCommand({
  type: 'roster-rename',
  since: 8,
  schema: { peerId: peerIdSchema, name: text(256).min(1), folded: text(256).min(1) },
  /** The two records of the name, the mark and the version. */
  grows: 4,
  apply(draft, { peerId, name, folded }) {
    const origin = storedOrigin(draft.tree)
    const entry = origin && rosterEntry(draft.tree, origin, peerId)
    if (entry === undefined || entry.status === 'revoked') return { ok: false, code: 'E_MEMBER_UNKNOWN' }
    if (!draft.has(KEY.renamed(peerId)) && renamedIn(draft.tree).length >= MAX_RENAMED)
      return { ok: false, code: 'E_FEATURE_FULL' }
    if (!takeName(draft, folded, peerId)) return { ok: false, code: 'E_NAME_TAKEN' }
    amendEntry(draft, peerId, () => ({ name }))
    draft.set(KEY.renamed(peerId), counterRecord, draft.time)
    draft.set(KEY.namesVersion, counterRecord, draft.index)
    return { ok: true }
  },
})

/** Grows with each change of the new names in one generation. It is 0 if no member was ever renamed. */
export function namesVersion(tree: Tree): number {
  return readRecord(tree, KEY.namesVersion, counterRecord) ?? 0
}

/** Lists the members that were renamed, with their present names. */
export function newNames(tree: Tree): [peerId: string, name: string][] {
  if (get(tree, KEY.namesVersion) === undefined) return []
  return renamedIn(tree).map((peerId) => [peerId, rosterName(tree, peerId)!])
}

function renamedIn(tree: Tree): string[] {
  const prefix = KEY.renamed('')
  return entries(tree, { prefix })
    .map(([key]) => key.slice(prefix.length))
    .toArray()
}
