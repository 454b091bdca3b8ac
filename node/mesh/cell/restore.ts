import { CID } from 'multiformats/cid'
import type { SnapshotMeta } from '../../../consensus/raft/index.ts'
import type { SnapshotBlocks } from './block-store.ts'
import type { CellMachine } from './machine.ts'

/**
 * Rewrites the snapshot's blocks after the block store was recreated, because other members may fetch them.
 *
 * @param offered - the log's snapshot
 * @returns whether they were lost; if the state has advanced since, the log then needs a new snapshot
 */
export async function restoreOffer(
  { index, root }: SnapshotMeta,
  blocks: SnapshotBlocks,
  machine: CellMachine,
): Promise<boolean> {
  if (index === 0 || machine.applied < index || (await blocks.has(CID.decode(root)))) return false
  await machine.snapshot()
  return true
}
