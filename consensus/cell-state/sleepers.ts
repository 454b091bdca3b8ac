import { counterRecord, KEY } from './records.ts'
import type { Draft } from './draft.ts'
import { requireVersion } from './needed-version.ts'
import { amendEntry } from './roster.ts'
import { get, type Tree } from './tree.ts'

/** Whether the node is marked as one that may be off at any time. It then has no vote, and its copies are extra ones. */
export function sleeps(tree: Tree, peerId: string): boolean {
  return get(tree, KEY.sleeper(peerId)) !== undefined
}

/** The mark outlasts the node's incarnations, and may precede its first one. Only a revocation ends it by itself. */
export function markSleeper(draft: Draft, peerId: string, on: boolean): void {
  if (sleeps(draft.tree, peerId) === on) return
  amendEntry(draft, peerId, () => ({ sleeps: on }))
  if (!on) return draft.delete(KEY.sleeper(peerId))
  draft.set(KEY.sleeper(peerId), counterRecord, draft.time)
  // A leader of an earlier release would give the node a vote.
  requireVersion(draft, 7)
}
