import {
  isLeftBehind,
  members,
  findDeparture,
  replacements,
  revocationOf,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import { warning, type Finding } from '../../../base/host/findings.ts'

/** Lists the members that a removal has taken out of the cell without revoking them, unless a successor will do that. */
export function listHalfRemoved(tree: Tree): string[] {
  return [...members(tree)]
    .filter(({ peerId, status }) => status === 'removed' && findDeparture(tree, peerId)?.reason !== 'left')
    .map(({ peerId }) => peerId)
    .filter((peerId) => !revocationOf(tree, peerId) && !isLeftBehind(tree, peerId) && !replacements.get(tree, peerId))
}

export function checkRemovals(tree: Tree, nameOf: (peerId: string) => string): Finding[] {
  return listHalfRemoved(tree).map((peerId) =>
    warning(
      'cell removal',
      `the removal of ${nameOf(peerId)} is unfinished, so its key is still valid`,
      'run `kairos recover` on a voter',
    ),
  )
}
