import type { Libp2p, PeerId } from '@libp2p/interface'
import type { Membership } from '../membership/index.ts'

/** @returns connected nodes that keep epochs */
export function epochSources({
  libp2p,
  membership,
}: {
  libp2p: Pick<Libp2p, 'getPeers'>
  membership: Pick<Membership, 'member'>
}): PeerId[] {
  return libp2p.getPeers().filter((peer) => {
    const role = membership.member(peer)?.role
    return role === 'full' || role === 'witness'
  })
}
