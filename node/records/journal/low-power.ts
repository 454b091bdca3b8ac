import type { PeerId } from '@libp2p/interface'
import type { Network } from '../../mesh/network/index.ts'

const LOW_POWER_LOOK_MS = 300_000

/** @returns a filter that lets a peer in low power or at rest through once in five minutes, and any other peer every time */
export function sparingLowPower(
  network: Pick<Network, 'status'>,
  isAtRest?: (peerId: string) => boolean,
): (peer: PeerId) => boolean {
  const askedAt = new Map<string, number>()
  return (peer) => {
    const [peerId, now] = [peer.toString(), performance.now()]
    if (network.status(peerId)?.heads['power'] !== 'low' && isAtRest?.(peerId) !== true) return true
    for (const [other, at] of askedAt) if (now - at >= LOW_POWER_LOOK_MS) askedAt.delete(other)
    if (askedAt.has(peerId)) return false
    askedAt.set(peerId, now)
    return true
  }
}
