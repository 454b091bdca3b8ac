// Two histories that have revoked each other never connect, so only their refusals show that the cell is split.
import { findDeparture, memberOf } from '../../../../consensus/cell-state/index.ts'
import type { Parts } from '../../../base/host/node-context.ts'
import { currentMembers } from '../members/membership-queries.ts'

/** A full node that this one has revoked, and that runs another history of the cell. */
export interface Estranged {
  peerId: string
  name: string
  /** False if this node has taken a new key, which the other one merely does not know. */
  hasRevokedThis: boolean
  /** Whether a node with its name and an unknown key has dialled this one. */
  hasNewKey: boolean
}

export type EstrangedParts = Pick<Parts, 'cellState' | 'membership' | 'refusals'>

/** The word of a stolen or replaced node does not count. */
export function listEstranged({ cellState, membership, refusals }: EstrangedParts): Estranged[] {
  const heard = refusals?.ofThisNode() ?? []
  return heard.flatMap(({ peerId = '', code }) => {
    const [{ self, inviter, verifier }, hasRevokedThis] = [membership, code === 'E_CERT_REVOKED']
    const isRenewed = inviter === self.peerId && code === 'E_CERT_NOT_FROM_GENESIS'
    if (cellState === undefined || !(hasRevokedThis || isRenewed) || !memberOf(cellState.tree, peerId)) return []
    // The refusal outlasts the old key of that node by minutes, so it does not count once its line is accepted.
    const isMending = verifier.carried.all.length > 0 || currentMembers(cellState.tree).length > 1
    if (isRenewed && isMending) return []
    const { reason = 'left' } = findDeparture(cellState.tree, peerId) ?? {}
    if (!['lost', 'removed'].includes(reason) || !membership.isRevoked(peerId, self.cell)) return []
    // The roster forgets the certificate of a revoked member, and its name with it.
    const name = verifier.roster?.entry(peerId)?.name || (verifier.refused.get(peerId)?.claimed.name ?? peerId)
    const strangers = verifier.refused.values().filter(({ kind }) => kind === 'unproven')
    return { peerId, name, hasRevokedThis, hasNewKey: strangers.some(({ claimed }) => claimed.name === name) }
  })
}

export function describeEstranged({ name, hasRevokedThis }: Estranged): string {
  const answer = hasRevokedThis ? 'has revoked this node too' : 'does not know the new key of this node'
  return `this node has revoked ${name}, which still runs and ${answer}`
}
