import { CodedError } from '../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { QueryAnswer } from '../../base/host/query-topic.ts'
import { isOfCell } from '../../mesh/membership/index.ts'
import { localStatuses } from './holders.ts'
import { pinsOf } from './unavailable.ts'

/** Answers `kairos query pins`, but only within the node's own cell. */
export function answerPins(node: Pick<NodeContext, 'pins' | 'membership'>): QueryAnswer {
  return (params, { peer, signal }) => {
    if (peer !== undefined && !isOfCell(node.membership, peer, ['light', 'full']))
      throw new CodedError('E_PINS_STRANGER', 'this node shows its pins to light and full members of its own cell only')
    return localStatuses(pinsOf(node), params, signal)
  }
}
