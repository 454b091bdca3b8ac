import type { MeshState } from '../../../../consensus/chain/types.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Feed } from '../sites.ts'
import type { Cell } from './view.ts'

type Node = Pick<NodeContext, 'chain' | 'pool' | 'membership'>

/** Reads from the chain what each cell weighs, and how many sites share that weight. */
export class ChainWeights {
  readonly #node: Node
  /** A cell's last summary holds until its next one, so that a halted chain changes no weight. */
  readonly #rosters = new Map<string, number>()
  #listed: { operators: MeshState['operators']; cells: Omit<Cell, 'sites'>[] } | undefined

  constructor(node: Node) {
    this.#node = node
  }

  cells(): readonly Cell[] {
    const { pool } = this.#node
    for (const { cell, sites } of pool.summaries.fresh()) this.#rosters.set(cell, sites)
    return this.#operators().map((cell) => ({ ...cell, sites: this.#rosters.get(cell.name) ?? 0 }))
  }

  /** Groups the sites whose reports count. */
  byCell(feeds: readonly Feed[]): Map<string, Feed[]> {
    const { membership } = this.#node
    const counted = feeds.filter(({ counts }) => counts)
    return Map.groupBy(counted, ({ peerId }) => membership.recall(peerId)?.cell ?? '')
  }

  #operators(): Omit<Cell, 'sites'>[] {
    const { operators } = this.#node.chain.state
    if (this.#listed?.operators === operators) return this.#listed.cells
    const total = operators.reduce((sum, { weight }) => sum + weight, 0)
    const cells = operators.map(({ cell, weight, members }) => ({
      name: cell,
      weight: weight / total,
      members: members.map(peerIdOf),
    }))
    this.#listed = { operators, cells }
    return cells
  }
}
