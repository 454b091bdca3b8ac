import { isExpelled, memberExpelled, memberOf, requestOf } from '../../../../consensus/cell-state/index.ts'
import { JOIN_ANEW, phrase } from '../../../../protocols/shared/advice.ts'
import { peerIdFromKey } from '../../../../protocols/admission/index.ts'
import { bad, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'

type Parts = Pick<NodeContext, 'cellState' | 'chain' | 'membership'>

/** Has the cell record its members that the chain expels. @returns a function that ends this */
export function recordExpulsions({ cellState: cell, chain }: Parts): () => void {
  if (cell === undefined) return () => {}
  let recorded: readonly Uint8Array[] | undefined
  return chain.onFinal((_, { out }) => {
    if (out === recorded || !cell.isLeader) return
    recorded = out
    for (const peerId of out.map(peerIdFromKey)) {
      if (memberOf(cell.tree, peerId) === undefined || isExpelled(cell.tree, peerId)) continue
      // Without a quorum, the next epoch brings another try.
      cell.submit(requestOf(memberExpelled, { peerId })).catch(() => (recorded = undefined))
    }
  })
}

/** The chain's own check reports an expulsion only while the chain remembers it. */
export function checkExpulsion({ cellState, chain, membership }: Parts): Finding[] {
  const { peerId } = membership.self
  if (cellState === undefined || !isExpelled(cellState.tree, peerId)) return []
  if (chain.state.out.map(peerIdFromKey).includes(peerId)) return []
  const remedy = phrase('set up a new node in another directory, and join with a new ticket', JOIN_ANEW)
  return [bad('expulsion', 'this node voted twice and was permanently removed from the chain', remedy)]
}
