import type { PeerId } from '@libp2p/interface'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { peerOf } from '../../../../protocols/shared/peer-of-key.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { fullNodesOf } from '../../../mesh/membership/index.ts'

const MAX_NODES = 16

/** Finds the full nodes of other operators. */
export class Peers {
  readonly #node: NodeContext

  constructor(node: NodeContext) {
    this.#node = node
  }

  /** The cells that operators' names or cell names stand for, without repetitions. */
  cellsNamed(names: readonly string[]): string[] {
    const { operators } = this.#node.chain.state
    const cells = names.map((name) => {
      const found = operators.find(({ cell }) => cell === name) ?? operators.find((one) => one.name === name)
      if (found !== undefined) return found.cell
      const hint = `the operators are ${operators.map(({ cell }) => cell).join(', ')}`
      throw new CodedError('E_INVALID_INPUT', `the mesh has no operator ${name}`, { hint })
    })
    return [...new Set(cells)]
  }

  /** The cell of which a peer is a full node. */
  cellOf(peer: PeerId): string | undefined {
    const member = this.#node.membership.member(peer)
    if (member !== undefined) return member.role === 'full' ? member.cell : undefined
    return this.#node.chain.state.operators.find(({ members }) => members.some((key) => peerOf(key).equals(peer)))?.cell
  }

  /** The full nodes of a cell other than this node, those that are connected first. */
  nodesOf(cell: string): PeerId[] {
    const { peerId } = this.#node.network.libp2p
    return fullNodesOf(this.#node, cell)
      .filter((peer) => !peer.equals(peerId))
      .slice(0, MAX_NODES)
  }
}
