import { defineCommand } from './command-table.ts'
import { requireVersion } from './needed-version.ts'
import { spaceOf } from './pin-readers.ts'
import { counterRecord } from './records.ts'
import { get, type Tree } from './tree.ts'

const KEY = 'meta/skip-full'

/** A member reports no free space while it cannot store pins, whether its quota, its disk or a fault is the cause. */
export function hasNoRoom(tree: Tree, peerId: string): boolean {
  return spaceOf(tree, peerId)?.freeBytes === 0
}

/** Until the cell has agreed on this, a member without room is only the last choice for a new pin. */
export function skipsFullMembers(tree: Tree): boolean {
  return get(tree, KEY) !== undefined
}

/** A node proposes it when it has no room. */
export const fullMembersSkip = defineCommand({
  type: 'full-members-skip',
  since: 9,
  schema: {},
  grows: 0,
  apply(draft) {
    draft.set(KEY, counterRecord, 1)
    requireVersion(draft, 9)
    return { ok: true }
  },
})
