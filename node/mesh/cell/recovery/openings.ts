// Each feature declares what its agreed state opens to others, and every new generation holds all of that back.
import { Draft } from '../../../../consensus/cell-state/draft.ts'
import { holdBack, stateOf, type Opening, type Origin, type Tree } from '../../../../consensus/cell-state/index.ts'
import { assertInvariant } from '../../../../protocols/shared/invariant.ts'
import type { Shared } from '../../../base/host/audience.ts'
import { allFeatures } from '../../../base/host/catalog.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'

export async function listAllOpenings(tree: () => Tree, origin: Origin): Promise<(Shared & Opening)[]> {
  const declared = await Promise.all(allFeatures().flatMap(({ commands }) => commands?.() ?? []))
  return declared.flatMap(({ listOpenings }) => [...(listOpenings?.(tree(), origin) ?? [])])
}

/** Marks every opening of a state as unconfirmed, except the node `self` that continues the cell. */
export async function holdBackAll(tree: Tree, origin: Origin, self: string, now = machineTime()): Promise<Tree> {
  const openings = await listAllOpenings(() => tree, origin)
  const { index, time } = stateOf(tree).applied
  const draft = new Draft(tree, index, time)
  const isHeld = holdBack(draft, openings, now, self)
  assertInvariant(isHeld, 'a new generation would give access that nobody has confirmed')
  return draft.tree
}
