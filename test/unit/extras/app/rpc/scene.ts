import { EventEmitter, once } from 'node:events'
import { join } from 'node:path'
import { z } from 'zod'
import { configSchema } from '../../../../../node/app/start/configuration.ts'
import { EventLog } from '../../../../../node/base/host/events.ts'
import { noteChange } from '../../../../../node/base/http/call-changes.ts'
import { bearerOf } from '../../../../../node/base/http/caller.ts'
import { defineRoute } from '../../../../../node/base/http/route.ts'
import { serve } from '../../../../../node/base/http/serve.ts'
import { ApiHost } from '../../../../../node/base/http/server.ts'
import { createLog } from '../../../../../node/base/telemetry/log.ts'
import { createMetrics } from '../../../../../node/base/telemetry/metrics.ts'
import { create } from '../../../../../node/extras/app/rpc/service.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { temporaryDirectory } from '../../../../helpers/node-directory.ts'
import { steadyClock } from '../../../../../node/base/host/wall-clock.ts'

export const TOKEN = 'owner'
const change = z.object({ revision: z.number(), key: z.string().optional(), more: z.boolean().optional() })
const route = (method, path, shape, answers, more = {}) =>
  defineRoute({
    method,
    path: `/api/v1/${path}`,
    policy: method === 'GET' ? 'read' : 'admin',
    summary: path,
    params: z.strictObject(shape),
    answers,
    ...more,
  })
const live = {
  resume: ({ revision, more }) => (more ? undefined : { from: revision + 1 }),
  isMarker: ({ key }) => key === undefined,
}
const routes = {
  put: route('POST', 'kv/put', { keys: z.array(z.string()) }, { document: change }),
  putEach: route('POST', 'kv/put-each', { keys: z.array(z.string()) }, { document: change }),
  watch: route('GET', 'kv/watch', { from: z.number().optional() }, { rows: change }, { live }),
  echo: route('GET', 'echo', { text: z.string() }, { document: z.object({ text: z.string() }) }),
  count: route('GET', 'count', { to: z.number(), width: z.number().default(0) }, { rows: change }),
  slowRead: route('GET', 'slow-read', {}, { document: change }),
  slowWrite: route('POST', 'slow-write', {}, { document: change }),
}

const journal = route('GET', 'journal', { from: z.number().optional() }, { rows: change }, { live })

/** The real listener, dispatcher and transports, with a few routes whose progress a test can see. */
export async function startScene({ api = {}, takeovers = {}, hasJournal = false } = {}) {
  const directory = await temporaryDirectory()
  const log = createLog({ level: 'silent', format: 'structured' })
  const metrics = createMetrics()
  const config = configSchema.parse({ api: { port: 0, ...api } })
  const loadRoutes = async () => [...Object.values(routes), ...(hasJournal ? [journal] : [])]
  const host = new ApiHost({ loadRoutes, token: TOKEN, config, log, metrics })
  const state = { changes: [], revision: 0, watchers: 0, produced: 0, waiting: 0, slowCalls: 0, hasQuorum: true }
  const bus = new EventEmitter().setMaxListeners(0)
  const ends = new Map()
  host.hooks.admit(({ headers }) => {
    const name = bearerOf(headers.authorization) ?? ''
    if (!name.startsWith('app')) return undefined
    if (!ends.has(name)) ends.set(name, new AbortController())
    return { name, right: name === 'app-nothing' ? 'none' : 'admin', ended: ends.get(name).signal }
  })
  const node = { api: host.hooks.api, events: new EventLog(), log, metrics, clock: steadyClock() }
  const feature = await create(node)
  const put = (...keys) => {
    if (!state.hasQuorum) throw new CodedError('E_NO_QUORUM', 'the cell has no quorum')
    const revision = ++state.revision
    state.changes.push(...keys.map((key, at) => ({ revision, key, ...(at < keys.length - 1 && { more: true }) })))
    bus.emit('change')
    return { revision }
  }
  const slow = async ({ signal }) => {
    state.slowCalls++
    state.waiting++
    await once(bus, 'release', { signal }).finally(() => state.waiting--)
    return { revision: 0 }
  }
  const handlers = [
    ...feature.handlers,
    serve(routes.put, ({ params }) => put(...params.keys)),
    serve(routes.putEach, ({ params: { keys } }) => {
      put(keys[0])
      noteChange()
      state.hasQuorum = false
      return put(keys[1])
    }),
    serve(routes.echo, ({ params }) => params),
    serve(routes.slowRead, slow),
    serve(routes.slowWrite, slow),
    serve(routes.count, async function* ({ params: { to, width } }) {
      for (state.produced = 0; state.produced < to;) yield { revision: ++state.produced, key: 'x'.repeat(width) }
    }),
    serve(routes.watch, watch),
    ...(hasJournal ? [serve(journal, watch)] : []),
  ]
  async function* watch({ params: { from = state.revision + 1 }, signal }) {
    state.watchers++
    try {
      yield { revision: from - 1 }
      for (let at = 0; ; at++) {
        while (at === state.changes.length) await once(bus, 'change', { signal })
        if (state.changes[at].revision >= from) yield state.changes[at]
      }
    } finally {
      state.watchers--
    }
  }
  const sockets = new Set()
  const lines = async () => (connection) => {
    sockets.add(connection.socket)
    feature.accept(connection)
  }
  const server = host.serve({ handlers }, { directory: directory.path, takeovers: { lines, ...takeovers } })
  await server.start()
  return {
    url: server.url,
    path: directory.path,
    socket: join(directory.path, 'api.sock'),
    state,
    metrics,
    put,
    ping: () => feature.tasks[0].run(),
    release: () => bus.emit('release'),
    endToken: (name) => ends.get(name).abort(new CodedError('E_UNAUTHORIZED', 'the token has ended')),
    cutSockets: () => sockets.forEach((socket) => socket.destroy()),
    async stop() {
      await server.stop()
      await directory.remove()
    },
  }
}
