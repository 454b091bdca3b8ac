import {
  configurationOf,
  findDeparture,
  isOver,
  members,
  replacements,
  sleeps,
  successorIn,
} from '../../../consensus/cell-state/index.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { findRemoval, hasLostSeat, isAway, listHalfRemoved, namesOf } from '../../mesh/cell/index.ts'
import { listReleased } from '../../mesh/chain/index.ts'
import type { Unfinished } from './routes.ts'

export function listUnfinished(node: NodeContext): Unfinished[] {
  if (node.cellState === undefined || node.cell?.status.problem) return []
  const [{ tree }, nameOf] = [node.cellState, namesOf(node)]
  const { self } = node.membership
  const halfRemoved = listHalfRemoved(tree)
  const released = listReleased(tree, node.chain.state.height)
  return [...members(tree)].flatMap(({ id, peerId, status, draining }) => {
    const report = (kind: Unfinished['kind'], successor: Unfinished['successor'] = null): Unfinished[] => [
      { kind, peerId, name: nameOf(peerId), successor },
    ]
    const [record, reason] = [replacements.get(tree, peerId), findDeparture(tree, peerId)?.reason]
    const heir = record && !isOver(tree, peerId, record, 0) ? successorIn(tree, peerId, record) : undefined
    if (heir !== undefined) {
      const awaitsVote = sleeps(tree, heir) && !sleeps(tree, peerId)
      const successor = { peerId: heir, name: nameOf(heir), isConnected: !isAway(node, heir), awaitsVote }
      if (reason === 'replaced') return report('revocation', successor)
      return report(isAway(node, peerId) && !record!.acceptsLoss ? 'absence' : 'hand-over', successor)
    }
    if (record && !isOver(tree, peerId, record, node.clock.earliest())) return report('ticket')
    if (peerId === self.peerId && findRemoval(node.chain.state, self.cell)) return report('exit')
    if (peerId === self.peerId && hasLostSeat(node)) return report('unseated')
    if (halfRemoved.includes(peerId))
      return report(reason === 'replaced' ? 'orphaned' : reason === 'stolen' ? 'theft' : 'removal')
    if (reason === 'left' && configurationOf(tree).voters.includes(id)) return report('departure')
    if (status !== 'removed' && draining === true) return report('drain')
    return released.includes(peerId) ? report('release') : []
  })
}
