import { peerIdFromString } from '@libp2p/peer-id'
import { query } from '../../../../protocols/query/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'

/** Sends the query `jobs`, which also makes the peer load the feature. Returns its one row. */
export async function probe(
  { network }: Pick<NodeContext, 'network'>,
  peerId: string,
  signal: AbortSignal,
): Promise<unknown> {
  const question = { what: 'jobs', params: {} }
  for await (const row of query(network.libp2p, peerIdFromString(peerId), question, { signal, timeoutMs: 5000 }))
    return row
  return undefined
}
