import type { Member } from '../../protocols/admission/index.ts'
import type { Service } from '../host/service.ts'
import type { Membership } from '../membership/index.ts'
import { HostChanges } from './host-changes.ts'
import { Liveness, type LivenessInit } from './liveness.ts'
import type { Reconnect } from './reconnect.ts'

export interface RecoveryInit extends Pick<LivenessInit, 'libp2p' | 'logger'> {
  membership: Pick<Membership, 'self' | 'member'>
  reconnect: Pick<Reconnect, 'hurry' | 'dependOn'>
  /** The peer ids of the members through which this node is reached. */
  relays(): string[]
}

/** The services that bring a node back after a changed address, a restarted router or a sleep. */
export function recoveryServices({ libp2p, logger, membership, reconnect, relays }: RecoveryInit): Service[] {
  const isWatched = (peerId: string): boolean =>
    dependsOn(membership.self, membership.member(peerId)) || relays().includes(peerId)
  reconnect.dependOn(isWatched)
  const liveness = new Liveness({ libp2p, logger, isWatched })
  const changes = new HostChanges({
    onChange(lost) {
      liveness.hostChanged(lost)
      reconnect.hurry()
    },
  })
  return [liveness, changes]
}

/** A node works through the full nodes of its cell, and may be reachable only through a relay. */
function dependsOn(self: Member, peer: Member | undefined): boolean {
  return peer?.role === 'relay' || (peer?.role === 'full' && peer.cell === self.cell)
}
