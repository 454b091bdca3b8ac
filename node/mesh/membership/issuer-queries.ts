import { peerIdFromString } from '@libp2p/peer-id'
import { z } from 'zod'
import { grantees, MAX_GRANTS, memberOf, peerIdSchema } from '../../../consensus/cell-state/index.ts'
import { query } from '../../../protocols/query/index.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { IssuerNetwork } from './issuers.ts'

/** Two rounds of questions must fit into one handshake. */
const TIMEOUT_MS = 2_500

const issuerRow = z.object({ peerId: peerIdSchema })

/** Answers the query `issuers`. The grantees that were asked about come first, then the members, then the newest. */
export async function* answerIssuers(
  { cellState }: Pick<NodeContext, 'cellState'>,
  { wanted, uncapped }: Readonly<Record<string, unknown>>,
): AsyncGenerator<unknown> {
  if (cellState === undefined) return
  const { tree } = cellState
  const asked = typeof wanted === 'string' ? wanted.split(',') : []
  const all = grantees(tree)
  const members = all.filter((peerId) => memberOf(tree, peerId)?.status !== 'removed')
  const ordered = new Set([...all.filter((peerId) => asked.includes(peerId)), ...members, ...all])
  for (const peerId of [...ordered].slice(0, uncapped === true ? Infinity : MAX_GRANTS)) yield { peerId }
}

export function issuerNetwork({ network }: Pick<NodeContext, 'network'>): IssuerNetwork {
  return {
    connected: () => network.libp2p.getPeers().map(String),
    async ask(peerId, wanted) {
      const [peer, signal] = [peerIdFromString(peerId), AbortSignal.timeout(TIMEOUT_MS)]
      if (network.libp2p.getConnections(peer).length === 0) await network.connect(peerId, signal)
      const issuers: string[] = []
      const request = { what: 'issuers', params: { wanted: wanted.join() } }
      for await (const row of query(network.libp2p, peer, request, { signal }))
        if (issuers.push(issuerRow.parse(row).peerId) === MAX_GRANTS) break
      return issuers
    },
  }
}
