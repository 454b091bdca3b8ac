import { z } from 'zod'
import { configSchema } from '../../../../node/app/start/configuration.ts'
import { json, ndjson } from '../../../../node/base/http/answer.ts'
import { bearerOf } from '../../../../node/base/http/caller.ts'
import { BYTES_TYPE, defineRoute } from '../../../../node/base/http/route.ts'
import { serve, Upgrade } from '../../../../node/base/http/serve.ts'
import { ApiHost } from '../../../../node/base/http/server.ts'
import { createLog } from '../../../../node/base/telemetry/log.ts'
import { createMetrics } from '../../../../node/base/telemetry/metrics.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { TOKEN } from '../../../helpers/api/start-api.ts'

const any = z.looseObject({})
const key = z.string().max(16)
const route = (method, path, shape, more = {}) =>
  defineRoute({
    method,
    path,
    policy: method === 'GET' ? 'read' : 'admin',
    summary: path,
    params: z.strictObject(shape),
    answers: { document: any },
    ...more,
  })

export const routes = {
  get: route('GET', '/things/{key}', { key, limit: z.number().default(5) }),
  put: route('PUT', '/things/{key}', { key, text: z.string() }),
  patch: route('PATCH', '/things/{key}/parts/{part}', { key, part: z.number(), text: z.string() }),
  remove: route('DELETE', '/things/{key}', { key, force: z.boolean().optional() }),
  below: route('GET', '/things/*', { rest: z.string() }),
  all: route('GET', '/things/all', {}),
  rpc: route('POST', '/rpc', { arg: z.array(z.string()) }, { accepts: [], repeatsLists: true }),
  change: route('POST', '/change', { fails: z.boolean() }, { answers: { rows: any } }),
  tail: route('GET', '/tail', {}, { answers: { rows: any } }),
  copy: route('PUT', '/files/{key}', { key }, { accepts: [BYTES_TYPE], answers: { bytes: [BYTES_TYPE] } }),
  ready: route('GET', '/ready', {}),
  echo: route('GET', '/echo', {}, { answers: { upgrade: 'echo' } }),
  absent: route('GET', '/absent', {}),
}

async function* rows(fails) {
  yield { cid: 'first' }
  if (fails) throw new CodedError('E_TIMEOUT', 'too slow')
  yield { cid: 'last' }
}

export const echo = serve(
  routes.echo,
  ({ caller }) =>
    new Upgrade((_request, socket, head) => {
      socket.write(`HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n${caller.name}:`)
      socket.write(head)
      socket.pipe(socket)
    }),
)

const handlers = [
  ...['get', 'put', 'patch', 'remove', 'below', 'all', 'rpc'].map((name) =>
    serve(routes[name], ({ params, caller }) => ({ route: name, by: caller.name, ...params })),
  ),
  serve(routes.change, ({ params }) => rows(params.fails)),
  serve(routes.tail, (call) => ndjson(call, rows(true), { live: true })),
  serve(routes.copy, ({ upload }) => upload()),
  serve(routes.ready, () => json({ ready: false }, 503)),
  echo,
]

export function createHost(settings = {}) {
  const config = configSchema.parse({ api: { port: 0, ...settings } })
  const log = createLog({ level: 'silent', format: 'structured' })
  return new ApiHost({
    loadRoutes: async () => Object.values(routes),
    token: TOKEN,
    config,
    log,
    metrics: createMetrics(),
  })
}

/** An API with the routes above. The tokens `reader` and `shop`, and the cookie `page`, are callers besides the owner. */
export async function startToolkit(settings = {}) {
  const host = createHost(settings)
  const { api, admit, onCall } = host.hooks
  admit(async ({ headers }) => {
    const name = headers.cookie ?? bearerOf(headers.authorization)
    return ['reader', 'shop', 'page'].includes(name) ? { name, right: name === 'reader' ? 'read' : 'admin' } : undefined
  })
  api.authorize((_route, { caller, params }) => {
    if (caller.name === 'shop' && params.key !== 'shop') throw new CodedError('E_READ_ONLY', 'not your key')
  })
  const calls = []
  onCall((call) => calls.push(call))
  const server = host.serve({ routes: Object.values(routes), handlers })
  await server.start()
  /** The calls recorded since the last time. They are reported in the event loop's next turn. */
  const recorded = async () => {
    await new Promise(setImmediate)
    return calls.splice(0)
  }
  return { api, url: server.url, stop: () => server.stop(), recorded }
}
