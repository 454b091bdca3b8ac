import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { serve } from '../../base/http/serve.ts'
import { answerFullNodes, createCellSearch } from './peers/cell-search.ts'
import { checkNetwork } from './checks.ts'
import { lanePortOf } from './lanes/port.ts'
import { observeReach } from './metrics.ts'
import { overviewOfPeers, pageOfPeers, requireKnownCell } from './peers/peer-pages.ts'
import type * as routes from './routes.ts'

export function create(node: NodeContext): RunningFeature {
  const { operations, network, metrics } = node
  observeReach(metrics, network)
  const limits = lanePortOf(network.libp2p)?.limits
  return {
    ...(node.cell === undefined && createCellSearch(node)),
    warnings: () => limits?.describe() ?? [],
    checks: () => checkNetwork(node),
    answers: {
      'full-nodes': answerFullNodes(node),
      async *peers({ cell, roster }) {
        yield* typeof cell === 'string' ? await network.peers({ cell }) : await operations.peers()
        if (roster !== undefined && cell === node.membership.self.cell)
          yield* operations.cell.roster().filter(({ peerId }) => node.membership.member(peerId) === undefined)
      },
    },
    serveRoutes: (route: typeof routes) => [
      serve(route.listPeers, async ({ params }) => {
        const peers = await operations.peers()
        requireKnownCell(peers, node.membership.self.cell, params.cell)
        return pageOfPeers(peers, params)
      }),
      serve(route.showPeerOverview, async ({ params }) => ({
        ...overviewOfPeers(await operations.peers(), params),
        ...(network.isLarge && { isLarge: true as const }),
      })),
      serve(route.changeLimits, ({ params }) => {
        limits?.change(params)
        return {}
      }),
      serve(route.pingPeer, ({ params: { peer, count }, signal }) => operations.ping(peer, count, signal)),
      serve(route.connectPeer, ({ params, signal }) => operations.connect(params.address, signal)),
    ],
  }
}
