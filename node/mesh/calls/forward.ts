import type { NodeContext } from '../../base/host/node-context.ts'
import type { Reroute } from '../../base/http/dispatcher.ts'
import { serve } from '../../base/http/serve.ts'
import { callCell, streamCell } from './call-cell.ts'

/** A light node passes a route that its cell may call to a full node, unless it has a handler of its own. */
export function forwardFromLightNode(node: NodeContext): Reroute {
  return ({ route, caller: { peer } }, handler) => {
    if (handler !== undefined || route.peers?.from !== 'cell' || peer !== undefined) return handler
    const forward = route.answers.document === undefined ? streamCell : callCell
    return serve(route, ({ params, caller, signal }) => forward(node, route, params, { caller, signal }) as never)
  }
}
