import {
  isLeftBehind,
  isOver,
  members,
  findDeparture,
  replacements,
  revocationOf,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import { command, onNodes, suggest } from '../../../../protocols/shared/advice.ts'
import { diagnosed, warning, type Finding } from '../../../base/host/findings.ts'

/** Lists the members that a removal has taken out of the cell without revoking them, unless a successor will do that. */
export function listHalfRemoved(tree: Tree): string[] {
  return [...members(tree)]
    .filter(({ peerId, status }) => status === 'removed' && findDeparture(tree, peerId)?.reason !== 'left')
    .map(({ peerId }) => peerId)
    .filter((peerId) => !revocationOf(tree, peerId) && !isLeftBehind(tree, peerId) && !replacements.get(tree, peerId))
}

export function checkRemovals(tree: Tree, nameOf: (peerId: string) => string): Finding[] {
  return listHalfRemoved(tree).map((peerId) =>
    diagnosed(
      warning(
        'cell removal',
        `the removal of ${nameOf(peerId)} is unfinished, so its key is still valid`,
        'wait until the cell has a leader',
      ),
    ),
  )
}

/** A `leave` or a replacement that was cut off leaves its member drained, and a cell of such members can store nothing. */
export function checkDrains(tree: Tree, nameOf: (peerId: string) => string, nowMs: number): Finding[] {
  return [...members(tree)].flatMap(({ peerId, status, draining }) => {
    if (status === 'removed' || draining !== true) return []
    const record = replacements.get(tree, peerId)
    if (record !== undefined && !isOver(tree, peerId, record, nowMs)) return []
    return warning(
      'drained member',
      `${nameOf(peerId)} is being drained, so it takes no new copies`,
      suggest`finish its departure with ${command('leave', [], { ...onNodes(peerId), if: 'chosen' })} there, or keep it with ${command('member undrain', [peerId])}`,
    )
  })
}
