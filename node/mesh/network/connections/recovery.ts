import type { Member } from '../../../../protocols/admission/index.ts'
import type { Service } from '../../../base/host/service.ts'
import type { Parts } from '../../../base/host/node-context.ts'
import { HostChanges } from './host-changes.ts'
import { Liveness, type LivenessInit } from './liveness.ts'
import type { Reconnect } from './reconnect.ts'

/** In low power, a connection is pinged once a minute, and ended after two minutes without an answer. */
const LOW_POWER_TICK_MS = 3000
/** This must stay below the time that is taken for a sleep of the machine. */
const LOW_POWER_LOOK_MS = 7500

export interface RecoveryInit extends Pick<LivenessInit, 'libp2p' | 'logger' | 'scheduler'> {
  membership: Pick<Parts['membership'], 'self' | 'member'>
  reconnect: Pick<Reconnect, 'hurry' | 'dependOn'>
  /** The peer ids of the members through which this node is reached. */
  relays(): string[]
  isLowPower?: boolean | undefined
}

/** The services that bring a node back after a changed address, a restarted router or a sleep. */
export function recoveryServices({
  libp2p,
  logger,
  membership,
  reconnect,
  relays,
  isLowPower,
  scheduler,
}: RecoveryInit): Service[] {
  const isWatched = (peerId: string): boolean =>
    dependsOn(membership.self, membership.member(peerId)) || relays().includes(peerId)
  reconnect.dependOn(isWatched)
  const pace = isLowPower === true ? { isWatched: () => false, tickEveryMs: LOW_POWER_TICK_MS } : { isWatched }
  // Only this node can mend the connection through which others reach it, so that one never rests.
  const mayRest = (peerId: string): boolean =>
    membership.self.role === 'full' && membership.member(peerId)?.role === 'full' && !relays().includes(peerId)
  const liveness = new Liveness({ libp2p, logger, scheduler, mayRest, ...pace })
  const changes = new HostChanges({
    scheduler,
    ...(isLowPower === true && { everyMs: LOW_POWER_LOOK_MS }),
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
