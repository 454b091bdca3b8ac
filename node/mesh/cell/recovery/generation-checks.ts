import { good, warning, type Finding } from '../../../base/host/findings.ts'
import type { Parts } from '../../../base/host/node-context.ts'
import { isOutdated } from '../members/outdated.ts'
import { laterGenerationIn } from '../members/succession.ts'

/** What `doctor` says about recoveries of the cell; nothing if there has been none. */
export function checkGeneration(parts: Pick<Parts, 'cell' | 'cellState' | 'membership' | 'network'>): Finding[] {
  const { cell, cellState, membership, network } = parts
  if (cell === undefined || cellState === undefined) return []
  const rivals = membership
    .members()
    .filter((member) => member.cell === membership.self.cell && member.role === 'full')
    .filter(({ peerId }) => laterGenerationIn(network.status(peerId)?.heads, cellState.tree) !== undefined)
  if (rivals.length > 0)
    return [
      warning(
        'cell generation',
        `${namesIn(rivals)} runs a later generation of this cell, which the other operators have not accepted`,
        'run `kairos recover`; if that node is stolen, run `kairos recover --stolen NAME`',
      ),
    ]
  const { generation, leftBehind } = cell.status
  if (generation === 0) return []
  if (leftBehind.length === 0) return [good('cell generation', `generation ${generation}; no old member is left`)]
  const outdated = leftBehind.filter(({ peerId }) => isOutdated(network.status(peerId)?.heads))
  const upgrade = outdated.length === 0 ? '' : `; ${namesIn(outdated)} needs an upgrade and will not stop by itself`
  return [
    warning(
      'cell generation',
      `generation ${generation} left ${namesIn(leftBehind)} behind; old members can form a second cell until they learn of it${upgrade}`,
      'for a node that is lost, run `kairos recover --lost NAME`; on one that still exists, run `kairos recover`',
    ),
  ]
}

function namesIn(members: readonly { name: string }[]): string {
  return members.map(({ name }) => name).join(', ')
}
