import type { MeshState } from '../../../consensus/chain/index.ts'
import { equalBytes } from '../../../consensus/light/bytes.ts'
import { strictKeyOf } from '../../../protocols/admission/index.ts'
import { peerIdOf, peerOf } from '../../../protocols/shared/peer-of-key.ts'
import type { Naming } from './documents.ts'
import type { ChainServiceInit } from './types.ts'

/** `name` is the peer id where this node does not know the name. */
export interface Named {
  peerId: string
  name: string
}

/** Names of keys, by the certificates that this node has seen. */
export function createNaming(
  { libp2p, membership }: Pick<ChainServiceInit, 'libp2p' | 'membership'>,
  state: () => MeshState,
): Naming {
  const own = strictKeyOf(libp2p.peerId)
  const isSelf = (key: Uint8Array): boolean => equalBytes(key, own)
  return {
    isSelf,
    isConnected: (key) => isSelf(key) || libp2p.getConnections(peerOf(key)).length > 0,
    reachesCell: (cell) =>
      [libp2p.peerId, ...libp2p.getPeers()].some((peer) => {
        const member = membership.member(peer)
        return member?.role === 'full' && member.cell === cell
      }),
    named: (key) => {
      const peerId = peerIdOf(key)
      return { peerId, name: membership.member(peerId)?.name ?? peerId }
    },
    certifiedCell: (key) => membership.member(peerIdOf(key))?.cell,
    cellOf: (key) => state().operators.find(({ members }) => members.some((one) => equalBytes(one, key)))?.cell ?? '',
  }
}
