import { parseCid } from '../../../protocols/shared/content-path.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { mayRead } from '../../base/host/audience.ts'
import { callerWithin } from '../../base/host/member-limit.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { READERS, type QueryAnswer } from '../../base/host/query-topic.ts'
import { ownWork } from '../../base/http/caller.ts'
import { isOfCell } from '../../mesh/membership/index.ts'
import { pinOf } from '../../../consensus/cell-state/index.ts'
import { forReader } from './claims/readers.ts'
import { grantsOn } from './marks/grants.ts'
import { localStatuses } from './holders.ts'
import { pinsOf } from './unavailable.ts'

/** Answers `kairos query pins`. Another cell learns only whether this node holds a pin that is shared with it. */
export function answerPins(node: Pick<NodeContext, 'pins' | 'membership' | 'cellState'>): QueryAnswer {
  return async function* (params, { peer, signal }) {
    const { membership, cellState } = node
    if (peer === undefined || isOfCell(membership, peer, READERS)) {
      const limit = peer && membership.limitOf(`${peer}`)
      return yield* localStatuses(pinsOf(node), params, signal, limit && forReader({}, callerWithin(limit, `${peer}`)))
    }
    const cid = params['cid'] === undefined ? undefined : `${parseCid(String(params['cid'])).toV1()}`
    const grants = cid && cellState ? grantsOn(cellState.tree, pinOf(cellState.tree, cid)) : []
    const audience = grants.flatMap((grant) => grant.audience)
    if (!mayRead(membership.self, membership.member(peer), audience))
      throw new CodedError(
        'E_PINS_STRANGER',
        'the node answers another cell only about pins that are shared with that cell',
        {
          hint: 'give the CID, and ask the operator of that cell to share it',
        },
      )
    // The name of the pin and the reason of a failure may belong to a private claim.
    const { copies, pinned, replicationMin, replicationMax } = await pinsOf(node).status(
      cid!,
      { local: true },
      ownWork(signal),
    )
    const shown = copies.map((copy) => ({ ...copy, reason: null }))
    yield { cid, name: '', replicationMin, replicationMax, pinned, copies: shown }
  }
}
