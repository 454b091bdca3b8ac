import type { PeerId } from '@libp2p/interface'
import type { Member, Role } from '../../../protocols/admission/index.ts'
import { mayRead, PRIVATE } from '../../base/host/audience.ts'
import { holds } from '../../base/host/member-limit.ts'
import type { Membership } from './membership.ts'

/** Whether a peer is admitted to this node's cell in one of these roles. */
export function isOfCell(
  membership: Pick<Membership, 'self' | 'member'>,
  peer: PeerId,
  roles: readonly Role[],
): boolean {
  const found = membership.member(peer.toString())
  return found?.cell === membership.self.cell && roles.includes(found.role)
}

/** Whether a member is a full node of this node's cell. Whether it also has a seat is a matter of the cell's state. */
export function isFellow(self: Pick<Member, 'cell'>, member: Pick<Member, 'cell' | 'role'> | undefined): boolean {
  return member?.role === 'full' && member.cell === self.cell
}

/** Whether a peer may use what this node's cell offers, such as its keys and models. Witnesses and relays may not. */
export const usesCell = (node: { membership: Membership }, peer: PeerId): boolean =>
  isOfCell(node.membership, peer, ['full', 'light'])

/** Whether a peer may read the ordinary content of this node's cell, which leaves out the data of features. All others get only what is shared with them. */
export function readsAllContent(membership: Pick<Membership, 'self' | 'member' | 'limitOf'>, peerId: string): boolean {
  return (
    mayRead(membership.self, membership.member(peerId), PRIVATE) && holds(membership.limitOf(peerId), ['content.read'])
  )
}

/** Tells in which round a search for a block asks a peer, if in any. Only full nodes serve what a cell shares. */
export function circleOf(membership: Membership, peerId: string): 'cell' | 'mesh' | undefined {
  if (readsAllContent(membership, peerId)) return 'cell'
  return membership.member(peerId)?.role === 'full' ? 'mesh' : undefined
}
