import type { Member } from '../../../../protocols/admission/index.ts'
import { ROLES } from '../../../base/host/roles.ts'
import { reservationLimit } from '../connections/capacity.ts'
import type { NetworkInit } from '../types.ts'

/** Reservations that a full node gives to the full nodes of one other cell. */
export const MAX_RESERVATIONS_PER_OTHER_CELL = 8

type RoleAndCell = Pick<Member, 'role' | 'cell'>
type Relay = Pick<NetworkInit, 'membership' | 'config'>

/**
 * Whether a member may reserve a place at a relay. A full node serves its own cell, and also the full nodes of other
 * cells: any of those may be a validator, and validators must meet even when only one operator has a server.
 */
export function relaysFor(relay: RoleAndCell, member: RoleAndCell): boolean {
  const serves = ROLES[relay.role].relay
  if (serves !== 'cell') return serves === 'mesh'
  return member.cell === relay.cell || ROLES[member.role].meshConsensus === 'validator'
}

/**
 * Whether a relay gives this member a place, given the others that hold one. Other cells get at most half of a full node's
 * places, so that they cannot crowd out its own cell.
 */
export function hasPlaceFor(
  { membership, config }: Relay,
  peerId: string,
  holders: { peerId: string }[],
  isLarge = false,
): boolean {
  const [relay, member] = [membership.self, membership.member(peerId)]
  if (member === undefined || !relaysFor(relay, member)) return false
  const places = reservationLimit(config.relay, isLarge)
  if (ROLES[relay.role].relay === 'mesh' || member.cell === relay.cell) return true
  const others = holders.flatMap((holder) => (holder.peerId === peerId ? [] : (membership.member(holder.peerId) ?? [])))
  const ofOtherCells = others.filter(({ cell }) => cell !== relay.cell)
  const ofCell = ofOtherCells.filter(({ cell }) => cell === member.cell)
  return ofOtherCells.length < Math.floor(places / 2) && ofCell.length < MAX_RESERVATIONS_PER_OTHER_CELL
}
