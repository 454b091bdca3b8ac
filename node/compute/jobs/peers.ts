import { peerIdFromString } from '@libp2p/peer-id'
import { askJobs, JOBS_PROTOCOL, type JobsAnswer, type JobsRequest } from '../../../protocols/jobs/index.ts'
import { query } from '../../../protocols/query/index.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { openFeatureStream } from '../../mesh/membership/index.ts'

type PeerNode = Pick<NodeContext, 'network'>

/** Sends the query `jobs`, which also makes the peer load the feature. Returns its one row. */
export async function probe({ network }: PeerNode, peerId: string, signal: AbortSignal): Promise<unknown> {
  const question = { what: 'jobs', params: {} }
  for await (const row of query(network.libp2p, peerIdFromString(peerId), question, { signal, timeoutMs: 5000 }))
    return row
  return undefined
}

export function askPeer(node: PeerNode, peerId: string, request: JobsRequest, ended: AbortSignal): Promise<JobsAnswer> {
  const protocol = { id: JOBS_PROTOCOL, topic: 'jobs', openTimeoutMs: 15_000 }
  return askJobs((signal) => openFeatureStream(node, peerIdFromString(peerId), protocol, signal), request, ended)
}
