import { takeOver, memoryPins, pins, unpin, type Draft, type Tree } from '../../../consensus/cell-state/index.ts'
import type { Rescue } from '../../base/host/rescue.ts'
import type { Identity } from './identity.ts'
import { holdsSecrets, secrets } from '../../mesh/cell/index.ts'
import type { Verified } from './verify.ts'
import { allFeatures } from '../../base/host/catalog.ts'
import type { SealedMap } from '../../base/host/feature.ts'
import { wantedCopies } from '../../files/pins/index.ts'

/**
 * The state that the restored cell starts from.
 *
 * @param hasBlocks - whether the blocks of the pins can be here
 */
export async function restoredState(backup: Verified, identity: Identity, hasBlocks: boolean): Promise<Tree> {
  const { tree } = backup
  const declared = await Promise.all(allFeatures().flatMap(({ commands }) => commands?.() ?? []))
  const lost = losesSealed(tree, identity) ? declared.flatMap(({ SEALED_MAPS = [] }) => SEALED_MAPS) : []
  const { kind, peerId } = identity
  const isNewMesh = kind === 'new'
  return takeOver(tree, { peerId, isNewMesh }, (draft) => {
    if (lost.length > 0) empty(draft, lost)
    if (isNewMesh || !hasBlocks) unpinEpochs(draft)
    if (!hasBlocks) unpinMemory(draft, tree, isNewMesh)
  })
}

/** Tells the operator what the restore has left out because the node cannot decrypt it. */
export function* notesOnSealed(tree: Tree, identity: Identity, rescue: Partial<Rescue>): Generator<string> {
  if (!losesSealed(tree, identity)) return
  if (identity.kind !== 'new')
    yield (
      'This node did not have the keys of its cell when the backup was made, so the IPNS addresses, agents and channels ' +
      'are not restored. To keep them, restore the backup on a node that was a member then, or with its key.'
    )
  yield* rescue.noteLostSecrets?.(tree) ?? []
}

/** The secret of the cell is sealed for each member. A new node, or one that joined after the backup, cannot open it. */
function losesSealed(tree: Tree, { kind, peerId }: Identity): boolean {
  return kind === 'new' || (secrets.use(tree).keys > 0 && !holdsSecrets(tree, peerId))
}

function empty(draft: Draft, maps: readonly SealedMap[]): void {
  // A deletion may join two nodes of the tree, and none may be refused for that.
  draft.maxNodeBytes = Infinity
  for (const map of maps) for (const key of map.keys(draft.tree)) map.delete(draft, key)
}

/** The node pinned these by itself, and nobody could supply their blocks again. The chain has its own store. */
function unpinEpochs(draft: Draft): void {
  for (const { cid, name, metadata } of pins(draft.tree))
    if (metadata['kind'] === 'epochs' && /^epochs \d+-\d+$/.test(name)) unpin(draft, cid)
}

/** The journals in the backup are sealed again. A pin stays if another member or a host may still have its blocks. */
function unpinMemory(draft: Draft, before: Tree, isNewMesh: boolean): void {
  for (const { cid, allocations } of memoryPins(before))
    if (isNewMesh || (allocations.length === 1 && wantedCopies(before, cid).next().done)) unpin(draft, cid)
}
