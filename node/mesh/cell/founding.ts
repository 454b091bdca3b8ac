import type { MeshState } from '../../../consensus/chain/types.ts'
import { FOUNDER_RAFT_ID } from '../../../consensus/cell-state/index.ts'
import type { CellServiceInit } from './init.ts'
import { isUsed } from '../../../consensus/chain/participation/machine.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import type { DurableLog } from './log/log.ts'

const FOUNDED = 'founded'

type Place = Pick<CellServiceInit['membership'], 'genesis' | 'self'>

/** Whether this node is its cell's first full founder in the genesis. That node creates the cell. */
export function isFirstOfGenesis({ genesis, self }: Place): boolean {
  const operator = genesis.operators.find(({ cell }) => cell === self.cell)
  return operator?.founders.find(({ role }) => role === 'full')?.peerId === self.peerId
}

/**
 * Whether this node creates a cell that was added after the genesis. The first member that the chain lists does so,
 * unless the cell has already attested its own members.
 */
export function isFirstOfRecord({ genesis, self }: Place, { operators }: Pick<MeshState, 'operators'>): boolean {
  if (genesis.operators.some(({ cell }) => cell === self.cell)) return false
  const operator = operators.find(({ cell }) => cell === self.cell)
  const [first] = operator?.attested === undefined ? (operator?.members ?? []) : []
  return first !== undefined && peerIdOf(first) === self.peerId
}

/**
 * Whether this node has no state although its genesis is old. Its directory may have been lost and only the key and the
 * genesis restored. The cell may still exist, so the node must ask its members before it creates the cell again.
 */
export async function mayBeForgotten(
  { store, membership }: Pick<CellServiceInit, 'store'> & { membership: Pick<Place, 'genesis'> },
  { raftId }: Pick<DurableLog, 'raftId'>,
  now: number,
): Promise<boolean> {
  return raftId === 0 && isUsed(now - membership.genesis.created) && (await store.get(FOUNDED)) === undefined
}

/**
 * Whether this node creates its cell now, or created it and still has its log. All other nodes join. A founder that
 * lost its log joins too, because its cell has continued without it.
 *
 * @param isFirst - whether the genesis or the chain lists this node first in its cell
 */
export async function isFounder(
  { store }: Pick<CellServiceInit, 'store'>,
  log: Pick<DurableLog, 'raftId' | 'setRaftId'>,
  isFirst: boolean,
): Promise<boolean> {
  if (!isFirst) return false
  if (log.raftId === 0 && (await store.get(FOUNDED)) === undefined) await log.setRaftId(FOUNDER_RAFT_ID)
  if (log.raftId === 0) return false
  // The marker is written after the id, and at every start. In the other order, a crash between the two writes would
  // leave a founder that never creates its cell.
  await store.put(FOUNDED, new Uint8Array([1]))
  return log.raftId === FOUNDER_RAFT_ID
}
