import { peerIdFromString } from '@libp2p/peer-id'
import { z } from 'zod'
import { grantees, MAX_GRANTS, peerIdSchema } from '../../../consensus/cell-state/index.ts'
import { query } from '../../../protocols/query/index.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { IssuerNetwork } from './issuers.ts'

/** Two rounds of questions must fit into one handshake. */
const PATIENCE_MS = 2_500

const issuerRow = z.object({ peerId: peerIdSchema })

/** The answer to the query `issuers`: one row for each grantee; none on a node without agreed state. */
export async function* answerIssuers({ cellState }: Pick<NodeContext, 'cellState'>): AsyncGenerator<unknown> {
  if (cellState !== undefined) yield* grantees(cellState.tree).map((peerId) => ({ peerId }))
}

export function issuerNetwork({ network }: Pick<NodeContext, 'network'>): IssuerNetwork {
  return {
    connected: () => network.libp2p.getPeers().map(String),
    async ask(peerId) {
      const [peer, signal] = [peerIdFromString(peerId), AbortSignal.timeout(PATIENCE_MS)]
      if (network.libp2p.getConnections(peer).length === 0) await network.connect(peerId, signal)
      const issuers: string[] = []
      for await (const row of query(network.libp2p, peer, { what: 'issuers', params: {} }, { signal }))
        if (issuers.push(issuerRow.parse(row).peerId) === MAX_GRANTS) break
      return issuers
    },
  }
}
