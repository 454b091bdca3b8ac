import type { MeshState } from '../../consensus/chain/types.ts'
import { FOUNDER_RAFT_ID } from '../../consensus/cell-state/index.ts'
import type { CellServiceInit } from './init.ts'
import { isUsed } from '../chain/hear-others.ts'
import { peerIdOf } from '../../protocols/shared/peer-of-key.ts'
import type { DurableLog } from './log.ts'

const FOUNDED = 'founded'

type Place = Pick<CellServiceInit['membership'], 'genesis' | 'self'>

/** The first founder that the genesis names of a cell begins it. */
export function isFirstOfGenesis({ genesis, self }: Place): boolean {
  const operator = genesis.operators.find(({ cell }) => cell === self.cell)
  return operator?.founders.find(({ role }) => role === 'full')?.peerId === self.peerId
}

/** Of a cell that the genesis does not know, the first member that the record names: until the cell says itself who its members are. */
export function isFirstOfRecord({ genesis, self }: Place, { operators }: Pick<MeshState, 'operators'>): boolean {
  if (genesis.operators.some(({ cell }) => cell === self.cell)) return false
  const operator = operators.find(({ cell }) => cell === self.cell)
  const [first] = operator?.attested === undefined ? (operator?.members ?? []) : []
  return first !== undefined && peerIdOf(first) === self.peerId
}

/**
 * Whether this node has no memory at all and was not set up just now: of a directory that was lost only the key and the
 * genesis may have been put back. The cell may have gone on, so its members are asked before it is begun anew.
 */
export async function mayBeForgotten(
  { store, membership }: Pick<CellServiceInit, 'store'> & { membership: Pick<Place, 'genesis'> },
  { raftId }: Pick<DurableLog, 'raftId'>,
  now: number,
): Promise<boolean> {
  return raftId === 0 && isUsed(now - membership.genesis.created) && (await store.get(FOUNDED)) === undefined
}

/**
 * Whether this node begins its cell, or once began it and has its log still; all others join. A founder that lost its log
 * joins too: its cell has gone on without it.
 *
 * @param isFirst - of its cell, as genesis or record name it
 */
export async function isFounder(
  { store }: Pick<CellServiceInit, 'store'>,
  log: Pick<DurableLog, 'raftId' | 'setRaftId'>,
  isFirst: boolean,
): Promise<boolean> {
  if (!isFirst) return false
  if (log.raftId === 0 && (await store.get(FOUNDED)) === undefined) await log.setRaftId(FOUNDER_RAFT_ID)
  if (log.raftId === 0) return false
  // After the id, and at every start: a crash between both must not leave a founder that never found its cell.
  await store.put(FOUNDED, new Uint8Array([1]))
  return log.raftId === FOUNDER_RAFT_ID
}
