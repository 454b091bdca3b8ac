import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { bearerOf } from '../../../base/http/caller.ts'
import { serve } from '../../../base/http/serve.ts'
import type { Backend } from './calls.ts'
import { formatGraphqlError } from './graphql/http-errors.ts'
import { serveLines } from './lines.ts'
import type { Link, Receiver } from './link.ts'
import { Lobby } from './lobby.ts'
import { methodsOf } from '../../../base/http/methods.ts'
import * as route from './routes.ts'
import { RpcSession } from './rpc-session.ts'
import { WebSockets } from './web-sockets.ts'

const PING_EVERY_MS = 30_000

type Node = Pick<NodeContext, 'api' | 'events' | 'log' | 'metrics' | 'clock'>
type Protocol = 'lines' | 'websocket' | 'graphql'

export async function create(node: Node): Promise<RunningFeature> {
  const backend = await createBackend(node)
  const track = trackConnections(node)
  const lobby = new Lobby()
  const webSockets = new WebSockets()
  const rpc = webSockets.upgrade((link) => track('websocket', link, new RpcSession(backend, link, lobby)))
  // The GraphQL libraries are large, so a node that serves only JSON-RPC does not load them.
  const load = async () => (await import('./graphql/server.ts')).createGraphql(backend, lobby)
  let loaded: ReturnType<typeof load> | undefined
  const graphql = () => (loaded ??= load())
  return {
    accept: ({ socket, keep }) =>
      serveLines(socket, (link) => track('lines', link, new RpcSession(backend, link, lobby, keep))),
    tasks: [{ name: 'ping WebSockets', everyMs: PING_EVERY_MS, run: () => webSockets.ping() }],
    handlers: [
      serve(route.openRpc, () => rpc),
      serve(route.openGraphql, async () => {
        const { open } = await graphql()
        return webSockets.upgrade((link, webSocket) => track('graphql', link, open(link, webSocket)))
      }),
      ...[route.queryGraphql, route.postGraphql].map((one) => ({
        ...serve(one, async (call) => {
          const caller = await node.api.authenticate(bearerOf(call.header('authorization')) ?? '')
          return (await graphql()).answer(one.method, call, caller)
        }),
        formatError: formatGraphqlError,
      })),
    ],
  }
}

async function createBackend({ api, events, log, metrics, clock }: Node): Promise<Backend> {
  const calls = metrics.counter('kairos_transport_calls_total', 'Calls by JSON-RPC and GraphQL', ['transport'])
  // Incrementing a labelled counter costs a noticeable part of a pipelined call, so it happens only for a scrape.
  const counts = { jsonrpc: 0, graphql: 0 }
  metrics.beforeScrape(() => {
    for (const [transport, count] of Object.entries(counts)) calls.inc({ transport }, count)
    Object.assign(counts, { jsonrpc: 0, graphql: 0 })
  })
  return {
    api,
    events,
    methods: methodsOf(await api.routes()),
    log: log.forComponent('kairos:api'),
    now: () => clock.latest(),
    count: (transport) => void counts[transport]++,
  }
}

/** Counts the open connections, and tells each of them when the API stops. */
function trackConnections({ api: { stopping }, metrics }: Node) {
  const gauge = metrics.gauge('kairos_transport_connections_entries', 'Connections for JSON-RPC and GraphQL', [
    'protocol',
  ])
  const receivers = new Set<Receiver>()
  stopping.addEventListener('abort', () => receivers.forEach((receiver) => receiver.finish(stopping.reason)))
  return (protocol: Protocol, link: Link, receiver: Receiver): Receiver => {
    receivers.add(receiver)
    gauge.inc({ protocol })
    link.socket.once('close', () => {
      receivers.delete(receiver)
      gauge.dec({ protocol })
    })
    return receiver
  }
}
