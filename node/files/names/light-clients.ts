import type { NodeContext } from '../../base/host/node-context.ts'
import type { Asker, Caller } from '../../base/http/caller.ts'
import { mayAccess } from '../../base/http/rights.ts'
import { serve, type Handler } from '../../base/http/serve.ts'
import { callCell } from '../../mesh/calls/index.ts'
import { isKnownToCaller, pinCidOf, requireMayGive, untilUpdated } from '../pins/index.ts'
import { requireModelRights } from './model-names.ts'
import type * as routes from './routes.ts'
import { mayReadSome } from './writers.ts'

/** The full node knows neither what a token has added here, nor which rights it had before it was narrowed. */
async function vouchFor(node: NodeContext, cid: string, path: string, asker: Asker): Promise<Caller> {
  const { caller } = asker
  if (caller.rights === undefined || mayAccess(caller, 'content.read', cid)) return caller
  if (await isKnownToCaller(node, cid, asker, path)) {
    const others = caller.rights.filter(({ action }) => action !== 'content.read')
    return { ...caller, rights: [...others, { action: 'content.read', prefix: cid }] }
  }
  if (mayReadSome(caller)) await requireMayGive(node, cid, asker, { act: 'naming' })
  return caller
}

/** A light node resolves a path itself, because it may be the only node that has the content. */
export function changingAsLightClient({ setName }: typeof routes, node: NodeContext): Handler[] {
  return [
    serve(setName, async ({ params, signal, asker }) => {
      const cid = pinCidOf(await node.content.resolve(params.cid, asker))
      await requireModelRights(node, [[params.name, cid]], asker)
      const options = { caller: await vouchFor(node, cid, params.cid, asker), signal }
      const ask = (given: typeof params) => callCell(node, setName, { ...given, cid }, options)
      const { added, pin: _pin, allowEmpty: _allowEmpty, ...asBefore } = params
      return added === undefined ? ask(params) : untilUpdated(ask(params), () => ask(asBefore))
    }),
  ]
}
