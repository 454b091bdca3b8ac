import type { PeerId, Stream } from '@libp2p/interface'
import { KV_PROTOCOL } from '../../../protocols/kv/index.ts'
import { query } from '../../../protocols/query/index.ts'
import { openStream } from '../../../protocols/shared/open-stream.ts'
import { peerOf } from '../../../protocols/shared/peer-of-key.ts'
import type { NodeContext } from '../../base/host/node-context.ts'

const MAX_ASKED = 4
const OPEN_TIMEOUT_MS = 5_000

export type PeerNode = Pick<NodeContext, 'mesh' | 'network' | 'membership'>

/** A few full nodes of a cell, those that are connected first. */
export function fullNodesOf({ mesh, network, membership }: PeerNode, cell: string): PeerId[] {
  const connected = network.libp2p.getPeers().filter((peer) => {
    const member = membership.member(peer)
    return member?.cell === cell && member.role === 'full'
  })
  const listed = mesh.state.operators.find((operator) => operator.cell === cell)?.members.map(peerOf) ?? []
  return [...connected, ...listed.filter((peer) => !connected.some((one) => one.equals(peer)))].slice(0, MAX_ASKED)
}

/** Opens a stream of the protocol. A peer that has not loaded the feature yet does so when it gets the query `kv`. */
export async function openKeyStream({ network }: PeerNode, peer: PeerId, ended: AbortSignal): Promise<Stream> {
  const { libp2p } = network
  const signal = AbortSignal.any([ended, AbortSignal.timeout(OPEN_TIMEOUT_MS)])
  if (libp2p.getConnections(peer).length === 0) await network.connect(peer.toString(), signal)
  try {
    return await openStream(libp2p, peer, KV_PROTOCOL, { signal })
  } catch (error) {
    if (!(error instanceof Error) || error.name !== 'UnsupportedProtocolError') throw error
    for await (const _ of query(libp2p, peer, { what: 'kv', params: {} }, { signal })) continue
    return openStream(libp2p, peer, KV_PROTOCOL, { signal })
  }
}
