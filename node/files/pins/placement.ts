import {
  allocate,
  defaultReplication,
  hasNoRoom,
  isQuarantined,
  replicationOf,
  seats,
  type Tree,
} from '../../../consensus/cell-state/index.ts'
import type { PinMesh } from './ports.ts'
import type { PinOptions } from './schemas.ts'

/**
 * Returns the members that would get a copy of new content now, by the cell's rules. This node comes first: it has the
 * bytes. Unless the user names holders, members that are away, in quarantine or without room are left out if the others
 * can hold the minimum.
 */
export function placementOf(
  tree: Tree,
  options: PinOptions,
  mesh: Pick<PinMesh, 'self' | 'peerIdOf' | 'isConnected'>,
): string[] {
  const able = seats(tree).filter(({ draining }) => !draining)
  const asked = { min: options.replicationMin, max: options.replicationMax }
  const wanted = options.allocations?.map((member) => mesh.peerIdOf(member)) ?? [mesh.self]
  const seatOf = (peerId: string): number[] => able.filter((one) => one.peerId === peerId).map(({ seat }) => seat)
  const preferred = wanted.flatMap(seatOf)
  const rules = { ...replicationOf(asked, defaultReplication(able)), cid: '', preferred, kept: [] }
  const present = able.filter(
    ({ peerId }) =>
      (peerId === mesh.self || mesh.isConnected(peerId)) && !isQuarantined(tree, peerId) && !hasNoRoom(tree, peerId),
  )
  const chosen = allocate(options.allocations === undefined ? present : able, rules) ?? allocate(able, rules) ?? []
  return able.filter(({ seat }) => chosen.includes(seat)).map(({ peerId }) => peerId)
}
