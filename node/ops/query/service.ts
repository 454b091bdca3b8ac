import { createQueryHandler } from '../../../protocols/query/index.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import { NOBODY, requireRight } from '../../base/host/member-limit.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { serve } from '../../base/http/serve.ts'
import { queryMesh, type QueryTarget } from './routes.ts'
import { declaredTable } from '../../base/host/catalog.ts'

/** Sends the queries of local callers to other members, and answers those members' queries. */
export function create(node: Pick<NodeContext, 'membership' | 'network' | 'operations' | 'log'>): RunningFeature {
  const { operations } = node
  const protocol = createQueryHandler({
    libp2p: node.network.libp2p,
    topics: Object.keys(declaredTable('queries')),
    serve(what, params, signal, peer) {
      requireRight(node.membership.limitOf(peer), declaredTable('queries')[what]?.need ?? NOBODY)
      return operations.answersOf(what, params, { peer, signal })
    },
    log: node.log.forComponent('kairos:query'),
  })
  return {
    start: () => protocol.start(),
    stop: () => protocol.stop(),
    handlers: [
      serve(queryMesh, ({ params: { what, peer, all, cell, nodes, afterNode: after, ...params }, signal }) => {
        const page = (nodes ?? after) === undefined ? undefined : { nodes, after }
        const isWide = all || cell !== undefined || (page !== undefined && peer === undefined)
        const target = isWide ? { all: true as const, ...(cell && { cell }), ...(page && { page }) } : targetOf(peer)
        return operations.query(what, target, signal, params)
      }),
    ],
  }
}

function targetOf(peer: string | undefined): QueryTarget {
  return peer === undefined ? { local: true } : { peer }
}
