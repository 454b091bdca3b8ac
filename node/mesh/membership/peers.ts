import type { PeerId } from '@libp2p/interface'
import { isPending } from '../../../consensus/chain/governance.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { peerOf } from '../../../protocols/shared/peer-of-key.ts'
import { shuffled } from '../../../protocols/shared/shuffled.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'

export type PeerNode = Pick<NodeContext, 'chain' | 'network' | 'membership'>

/** The full nodes of a cell, those that are connected first. A full node is in the list of its own cell. */
export function fullNodesOf({ chain, network, membership }: PeerNode, cell: string): PeerId[] {
  const listed = chain.state.operators.find((operator) => operator.cell === cell)?.members.map(peerOf) ?? []
  const connected = network.libp2p.getPeers().filter((peer) => {
    const member = membership.member(peer)
    return member?.cell === cell && member.role === 'full'
  })
  return [...connected, ...listed.filter((peer) => !connected.some((one) => one.equals(peer)))]
}

/**
 * Whether the operator of a cell has left, was voted out, or was removed by a recovery. A cell works only while it has a
 * seat, so for a cell that has worked, its absence from the current chain is the evidence. Nobody should wait for it.
 */
export function hasLeftMesh({ chain }: Pick<NodeContext, 'chain'>, cell: string): boolean {
  if (!chain.isCurrent) return false
  const { operators, motions, height } = chain.state
  if (operators.some((operator) => operator.cell === cell)) return false
  return !motions.some(
    (one) => one.change.type === 'operator-set' && one.change.cell === cell && isPending(one, height),
  )
}

/** Leaves out the absent peers that have left their cell, or whose cell has left the mesh. Nobody should miss them. */
export function withoutDeparted<Row extends { peerId: string; cell: string | null; connected: boolean }>(
  node: Pick<NodeContext, 'chain' | 'membership'>,
  peers: readonly Row[],
): Row[] {
  const { self, verifier } = node.membership
  return peers.filter(({ peerId, cell, connected }) => {
    if (connected || cell === null) return true
    return !verifier.isKnownAsLeft(peerId, cell) && (cell === self.cell || !hasLeftMesh(node, cell))
  })
}

/** Picks a full node of a cell at random, other than this node. */
export function pickOtherFullNode(node: PeerNode, cell: string): string | undefined {
  return shuffled(fullNodesOf(node, cell).map(String)).find((peerId) => peerId !== node.membership.self.peerId)
}

/** The cells that this node knows of. A cell that has just joined is not in the chain yet, and the chain may be halted. */
export function knownCells({ chain, membership }: NodeContext): string[] {
  const cells = [...chain.state.operators, ...membership.members()].map(({ cell }) => cell)
  return [...new Set(cells)].sort()
}

/** @throws {CodedError} E_HOST_UNKNOWN */
export function requireOtherCell(node: NodeContext, cell: string): void {
  const own = node.membership.self.cell
  const others = knownCells(node).filter((one) => one !== own)
  if (others.includes(cell)) return
  throw new CodedError('E_HOST_UNKNOWN', cell === own ? `${cell} is this cell` : `the mesh has no cell ${cell}`, {
    hint:
      others.length === 0
        ? `invite another operator with ${kairos('invite --operator NAME')}`
        : `the other cells are ${others.slice(0, 16).join(', ')}`,
  })
}
