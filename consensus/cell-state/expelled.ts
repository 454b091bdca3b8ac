import { defineCommand } from './command-table.ts'
import { peerIdSchema } from './fields.ts'
import { requireVersion } from './needed-version.ts'
import { counterRecord, KEY } from './records.ts'
import { get, type Tree } from './tree.ts'

const PREFIX = 'expelled/'

/** Records that the chain has expelled a member for voting twice, because the chain remembers only the newest such keys. */
export const memberExpelled = defineCommand({
  type: 'member-expelled',
  since: 7,
  schema: { peerId: peerIdSchema },
  grows: 0,
  apply(draft, { peerId }) {
    if (!draft.has(KEY.member(peerId))) return { ok: false, code: 'E_MEMBER_UNKNOWN' }
    if (!isExpelled(draft.tree, peerId)) draft.set(PREFIX + peerId, counterRecord, draft.time)
    requireVersion(draft, 7)
    return { ok: true }
  },
})

export function isExpelled(tree: Tree, peerId: string): boolean {
  return get(tree, PREFIX + peerId) !== undefined
}
