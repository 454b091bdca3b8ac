import type { Stream } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { askJobs, JOBS_PROTOCOL, type JobsAnswer, type JobsRequest } from '../../../protocols/jobs/index.ts'
import { query } from '../../../protocols/query/index.ts'
import { openStream } from '../../../protocols/shared/open-stream.ts'
import type { NodeContext } from '../../base/host/node-context.ts'

type PeerNode = Pick<NodeContext, 'network'>

/** Sends the query `jobs`, which also makes the peer load the feature. Returns its one row. */
export async function probe({ network }: PeerNode, peerId: string, signal: AbortSignal): Promise<unknown> {
  const question = { what: 'jobs', params: {} }
  for await (const row of query(network.libp2p, peerIdFromString(peerId), question, { signal, timeoutMs: 5000 }))
    return row
  return undefined
}

export function askPeer(node: PeerNode, peerId: string, request: JobsRequest, ended: AbortSignal): Promise<JobsAnswer> {
  const { libp2p } = node.network
  const peer = peerIdFromString(peerId)
  async function open(signal: AbortSignal): Promise<Stream> {
    if (libp2p.getConnections(peer).length === 0) await node.network.connect(peerId, signal)
    try {
      return await openStream(libp2p, peer, JOBS_PROTOCOL, { signal })
    } catch (error) {
      if ((error as Error).name !== 'UnsupportedProtocolError') throw error
      await probe(node, peerId, signal)
      return openStream(libp2p, peer, JOBS_PROTOCOL, { signal })
    }
  }
  return askJobs(open, request, ended)
}
