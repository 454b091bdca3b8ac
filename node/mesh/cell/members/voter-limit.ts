import { z } from 'zod'
import {
  configurationOf,
  defineCommand,
  defineFeatureMap,
  MAX_MEMBERS,
  memberByRaftId,
  memberOf,
  replacements,
  requireVersion,
  sleeps,
  type CellMember,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'

/** Five voters survive two failures. More of them slow down every write and enlarge every summary. */
export const DEFAULT_VOTERS = 5

export const voterCount = z.int().min(3).max(MAX_MEMBERS)
const limits = defineFeatureMap('voter-limit', voterCount, { maxKeys: 1, maxBytes: 256 })

/** @returns undefined if the cell has not agreed on a limit */
export function voterLimitOf(tree: Tree): number | undefined {
  return limits.get(tree, 'most')
}

/** Sets how many members may vote. With `isDefault`, a limit that exists already stays. No voter loses its vote. */
export const voterLimitSet = defineCommand({
  type: 'voter-limit-set',
  since: 6,
  schema: { most: voterCount, isDefault: z.boolean() },
  grows: 1,
  apply(draft, { most, isDefault }) {
    if (isDefault && voterLimitOf(draft.tree) !== undefined) return { ok: true }
    const result = limits.set(draft, 'most', most)
    // A leader without this version would promote every learner.
    if (result.ok) requireVersion(draft, 6)
    return result
  },
})

/** The Raft ids of the successors of voters. They get a vote beyond the limit, or another learner could take the place. */
export function heirsOfVotes(tree: Tree): number[] {
  return replacements
    .entries(tree)
    .filter(([old]) => memberOf(tree, old)?.status === 'voter')
    .flatMap(([, { successor }]) => (successor === undefined ? [] : [memberOf(tree, successor)!.id]))
    .toArray()
}

/** Whether a member stays a learner because it sleeps, or because the cell has all the voters that it may have. */
export function isPermanentLearner(
  tree: Tree,
  { id, peerId, status }: Pick<CellMember, 'id' | 'peerId' | 'status'>,
): boolean {
  if (sleeps(tree, peerId)) return true
  const most = voterLimitOf(tree)
  if (most === undefined || status !== 'joining') return false
  const { voters, learners } = configurationOf(tree)
  return learners.includes(id) && voters.filter((voter) => memberByRaftId(tree, voter) !== undefined).length >= most
}
