import { certifiedName, currentMembers } from './membership-queries.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import type { Parts } from '../../../base/host/node-context.ts'
import type { ListedMember } from '../../network/index.ts'

/**
 * The full nodes that the cell and the chain have agreed on. Membership knows only those whose certificate it has seen since
 * the node started, and so misses exactly the members that cannot be reached.
 */
export function agreedMembers({
  cellState,
  chain,
  membership,
}: Pick<Parts, 'cellState' | 'chain' | 'membership'>): ListedMember[] {
  const ownCell = membership.self.cell
  const ofCell =
    cellState === undefined
      ? []
      : currentMembers(cellState.tree).map(({ peerId }) => ({
          peerId,
          name: certifiedName(cellState.tree, peerId),
          cell: ownCell,
        }))
  // The chain hears of a cell's members later than the cell does.
  const ofChain = chain.state.operators
    .filter(({ cell }) => cellState === undefined || cell !== ownCell)
    .flatMap(({ cell, members }) => members.map((key) => ({ peerId: peerIdOf(key), name: '', cell })))
  return [...ofCell, ...ofChain].map(({ peerId, name, cell }) => ({ peerId, name: name || peerId, cell, role: 'full' }))
}
