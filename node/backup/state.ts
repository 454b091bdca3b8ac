import { takeOver, pins, unpin, type Draft, type Tree } from '../../consensus/cell-state/index.ts'
import { SEALED_MAPS } from '../agents/index.ts'
import { publications, secrets } from '../names/index.ts'
import type { Identity } from './identity.ts'

/**
 * The state that the restored cell starts from.
 *
 * @param hasBlocks - whether the blocks of the pins can be here
 */
export function restoredState(tree: Tree, { kind, peerId }: Identity, hasBlocks: boolean): Tree {
  const isNewMesh = kind === 'new'
  return takeOver(tree, { peerId, isNewMesh }, (draft) => {
    if (isNewMesh) forgetSealed(draft)
    if (isNewMesh || !hasBlocks) unpinEpochs(draft)
  })
}

/** The keys of names and the agents are sealed for the old members. The cell makes new keys only if it has none. */
function forgetSealed(draft: Draft): void {
  // A deletion may join two nodes of the tree, and none may be refused for that.
  draft.maxNodeBytes = Infinity
  for (const map of [secrets, publications, ...SEALED_MAPS])
    for (const key of map.keys(draft.tree)) map.delete(draft, key)
}

/** The node pinned these by itself, and nobody could supply their blocks again. The chain has its own store. */
function unpinEpochs(draft: Draft): void {
  for (const { cid, name, metadata } of pins(draft.tree))
    if (metadata['kind'] === 'epochs' && /^epochs \d+-\d+$/.test(name)) unpin(draft, cid)
}
