import { seats, type Tree } from '../../../../consensus/cell-state/index.ts'
import { elsewhere, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { asRisk, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { isAway, namesOf } from '../../../mesh/cell/index.ts'
import * as loss from './losses.ts'

export function create(node: NodeContext): RunningFeature {
  return { checks: async () => (await findings(node)).map(asRisk) }
}

async function findings(node: NodeContext): Promise<Finding[]> {
  const { cell, cellState, membership, chain, content } = node
  const self = membership.self.peerId
  if (cell === undefined || cellState === undefined) {
    const { pinned } = (await content.local.stat()).pins
    const remedy = suggest`Pin the content in a cell too: run ${elsewhere('pin add', ['CID'])} on a full node.`
    return [loss.content({ count: pinned, example: undefined, isPartial: false, remedy })]
  }
  const { voters, sleepers } = cell.status
  // Other checks report a node that has not joined its cell or has no chain yet.
  if (voters.length === 0) return []
  const [single, validators] = await Promise.all([
    singleCopies(node, cellState.tree),
    chain.validators().catch(() => undefined),
  ])
  const away = voters.filter((peerId) => isAway(node, peerId)).map(namesOf(node))
  return [
    loss.quorum(voters.length, voters.includes(self), sleepers !== undefined, away),
    ...(validators === undefined ? [] : [loss.chain(validators, membership.self.cell)]),
    loss.content(single),
  ]
}

async function singleCopies({ pins }: NodeContext, tree: Tree): Promise<loss.SingleCopies> {
  const { onlyHere, isPartial } = await pins!.census!()
  const remedy =
    seats(tree).length > 1
      ? `${kairos('pin status CID')} shows the other holders. Ask for more copies with ${kairos('pin add CID --rmin 2')}, or keep a backup.`
      : `Add a full node, or keep a backup from ${kairos('backup -o FILE')}.`
  return { count: onlyHere.length, example: onlyHere[0], isPartial, remedy }
}
