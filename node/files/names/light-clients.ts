import type { NodeContext } from '../../base/host/node-context.ts'
import { serve, type Handler } from '../../base/http/serve.ts'
import { callCell } from '../../mesh/calls/index.ts'
import { pinCidOf, untilUpdated } from '../pins/index.ts'
import { requireModelRights } from './model-names.ts'
import type * as routes from './routes.ts'

/** A light node resolves a path itself, because it may be the only node that has the content. */
export function changingAsLightClient({ setName }: typeof routes, node: NodeContext): Handler[] {
  return [
    serve(setName, async ({ params, caller, signal }) => {
      const cid = pinCidOf(await node.content.resolve(params.cid, signal))
      await requireModelRights(node, caller, [[params.name, cid]], signal)
      const ask = (given: typeof params) => callCell(node, setName, { ...given, cid }, { caller, signal })
      const { added, pin: _pin, allowEmpty: _allowEmpty, ...asBefore } = params
      return added === undefined ? ask(params) : untilUpdated(ask(params), () => ask(asBefore))
    }),
  ]
}
