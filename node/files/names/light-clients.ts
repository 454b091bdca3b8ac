import type { NodeContext } from '../../base/host/node-context.ts'
import { serve, type Handler } from '../../base/http/serve.ts'
import { callCell } from '../../mesh/calls/index.ts'
import { pinCidOf } from '../pins/index.ts'
import { requireModelRights } from './model-names.ts'
import type * as routes from './routes.ts'

/** A light node resolves a path itself, because it may be the only node that has the content. */
export function changingAsLightClient({ setName }: typeof routes, node: NodeContext): Handler[] {
  return [
    serve(setName, async ({ params, caller, signal }) => {
      const cid = pinCidOf(await node.content.resolve(params.cid, signal))
      await requireModelRights(node, caller, [[params.name, cid]], signal)
      return callCell(node, setName, { ...params, cid }, { caller, signal })
    }),
  ]
}
