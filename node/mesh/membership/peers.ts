import type { PeerId } from '@libp2p/interface'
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
        ? 'invite another operator with `kairos invite --cell NAME`'
        : `the other cells are ${others.slice(0, 16).join(', ')}`,
  })
}
