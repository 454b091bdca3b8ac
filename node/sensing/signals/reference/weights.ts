import { hasSummaries, sitesOf } from '../../../../consensus/chain/sites.ts'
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
  #listed: { operators: MeshState['operators']; cells: (Cell & { named: readonly string[] })[] } | undefined

  constructor(node: Node) {
    this.#node = node
  }

  cells(): readonly Cell[] {
    const { chain, pool } = this.#node
    if (!hasSummaries(chain.state.policy)) return this.#operators()
    for (const { cell, sites } of pool.summaries.fresh()) this.#rosters.set(cell, sites)
    return this.#operators().map((cell) => ({ ...cell, sites: this.#rosters.get(cell.name) ?? 0 }))
  }

  /** Groups the sites whose reports count. Without summaries, only the full nodes that the chain names do. */
  byCell(feeds: readonly Feed[]): Map<string, Feed[]> {
    const { chain, membership } = this.#node
    const named = hasSummaries(chain.state.policy) ? undefined : this.#operators().flatMap((cell) => cell.named)
    const counted = feeds.filter(({ counts, peerId }) => counts && (named?.includes(peerId) ?? true))
    return Map.groupBy(counted, ({ peerId }) => membership.recall(peerId)?.cell ?? '')
  }

  #operators(): (Cell & { named: readonly string[] })[] {
    const { operators } = this.#node.chain.state
    if (this.#listed?.operators === operators) return this.#listed.cells
    const total = operators.reduce((sum, { weight }) => sum + weight, 0)
    const cells = operators.map((operator) => {
      const [members, named] = [operator.members.map(peerIdOf), sitesOf(operator).map(peerIdOf)]
      return { name: operator.cell, weight: operator.weight / total, sites: named.length, members, named }
    })
    this.#listed = { operators, cells }
    return cells
  }
}
