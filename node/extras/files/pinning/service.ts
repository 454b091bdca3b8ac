import { STATUS_CODES } from 'node:http'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { kindOf } from '../../../base/host/errors.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Asker } from '../../../base/http/caller.ts'
import { json, text } from '../../../base/http/answer.ts'
import { errorSentence } from '../../../base/http/imitation.ts'
import type { Reply } from '../../../base/http/reply.ts'
import { ALL_RESOURCES, mayAccess } from '../../../base/http/rights.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import { serve, type Call } from '../../../base/http/serve.ts'
import { ipfs } from '../ipfs/index.ts'
import { isWhollyPublic, setMarks } from '../../../files/pins/index.ts'
import { requests } from './commands.ts'
import { changeRequests, findRequest, holderOf, requestsOf, requireCid, type HeldRequest } from './requests.ts'
import * as route from './routes.ts'
import { Statuses } from './statuses.ts'

type Filter = ParamsOf<typeof route.listRequests>

export function create(node: NodeContext): RunningFeature {
  const cell = node.cellState!
  const self = node.membership.self.peerId
  const statuses = new Statuses(node)
  const gauge = node.metrics.gauge(
    'kairos_pinning_request_entries',
    'Requests of the Pinning Service API that the cell keeps',
  )
  node.metrics.beforeScrape(() => gauge.set(requests.use(cell.tree).keys))

  async function add({ params, caller, signal, asker }: Call<route.GivenPin>, remove?: string): Promise<Reply> {
    const holder = holderOf(caller)
    const id = await changeRequests(cell, self, { caller, add: params, ...(remove !== undefined && { remove }) })
    const request = findRequest(cell.tree, holder, id)
    if (mayAccess(caller, 'pin.outside', ALL_RESOURCES)) await askOutside(node, request.pinCid, asker)
    return json((await statuses.of([request], signal))[0], 202)
  }

  const handlers = [
    serve(route.listRequests, async ({ params, caller, signal }) => {
      await cell.read()
      const found = requestsOf(cell.tree, holderOf(caller)).filter(matcherOf(params))
      found.sort((one, other) => other.created - one.created)
      const { limit, status = (params.cid ?? params.name ?? params.meta) === undefined ? ['pinned'] : undefined } =
        params
      if (status === undefined || new Set(status).size === 4)
        return { count: found.length, results: await statuses.of(found.slice(0, limit), signal) }
      const results = (await statuses.of(found, signal)).filter((one) => status.includes(one.status))
      return { count: results.length, results: results.slice(0, limit) }
    }),
    serve(route.addRequest, (call) => add(call)),
    serve(route.replaceRequest, (call) => add(call, call.params.requestid)),
    serve(route.getRequest, async ({ params, caller, signal }) => {
      await cell.read()
      return (await statuses.of([findRequest(cell.tree, holderOf(caller), params.requestid)], signal))[0]!
    }),
    serve(route.removeRequest, async ({ params, caller }) => {
      await changeRequests(cell, self, { caller, remove: params.requestid })
      return text('', 'text/plain', 202)
    }),
  ]
  return { handlers: handlers.map((handler) => ({ ...handler, formatError })) }
}

/** The fetch asks the mesh before any source. Content that the cell holds or publishes as its own is left unmarked. */
async function askOutside(node: NodeContext, cid: string, asker: Asker): Promise<void> {
  const cell = node.cellState!
  try {
    ;(await node.load(ipfs)).requireSources()
  } catch (error) {
    if (codeOf(error) === 'E_NO_SOURCES') return
    throw error
  }
  if (isWhollyPublic(cell.tree, cid) || (await node.operations.pins.status(cid, { local: false }, asker)).pinned > 0)
    return
  await setMarks({ cell, self: node.membership.self.peerId }, cid, { outside: true })
}

function matcherOf({ cid, name, match, before = '', after = '', meta = {} }: Filter): (one: HeldRequest) => boolean {
  const cids = cid?.map(requireCid)
  const [from, to] = [Date.parse(after), Date.parse(before)]
  const fold = (given: string): string => (match.startsWith('i') ? given.toLowerCase() : given)
  const isNamed = (given: string): boolean =>
    name === undefined || (match.endsWith('exact') ? fold(given) === fold(name) : fold(given).includes(fold(name)))
  return (one) =>
    (cids?.includes(one.pinCid) ?? true) &&
    isNamed(one.name ?? '') &&
    !(one.created <= from || one.created >= to) &&
    Object.entries(meta).every(([key, value]) => one.meta.some((pair) => pair[0] === key && pair[1] === value))
}

function formatError(error: unknown): Reply {
  const { status } = kindOf(error)
  const reason = (STATUS_CODES[status] ?? 'error').toUpperCase().replaceAll(' ', '_')
  return json({ error: { reason, details: errorSentence(error) } }, status)
}
