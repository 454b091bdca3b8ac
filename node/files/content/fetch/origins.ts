import type { Libp2p, PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { multiaddr } from '@multiformats/multiaddr'

/** Returns the peers at these addresses, and dials those that are not connected. Invalid addresses are skipped. */
export function originPeers(libp2p: Libp2p, origins: readonly string[]): PeerId[] {
  return origins.flatMap((origin) => {
    try {
      const address = multiaddr(origin)
      const id = address.getComponents().findLast(({ name }) => name === 'p2p')?.value
      if (id === undefined) return []
      const peer = peerIdFromString(id)
      // Admission refuses a peer that is not a member. An unreachable peer is noticed when it is asked.
      if (libp2p.getConnections(peer).length === 0) libp2p.dial(address).catch(() => undefined)
      return [peer]
    } catch {
      return []
    }
  })
}
