import { performServerHandshake, type ServerHttp2Session } from 'node:http2'
import type { Socket } from 'node:net'
import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Listener } from '../../../base/http/listener.ts'
import type { Handler } from '../../../base/http/serve.ts'
import type { RawConnection } from '../../../base/http/first-bytes.ts'
import { kv } from '../kv/index.ts'
import { Addresses } from './addresses.ts'
import { openConnection } from './authority.ts'
import { createBackend } from './backend.ts'
import { Budget, GrpcCall } from './call.ts'
import type { EtcdConfig } from './config.ts'
import type { CellTls } from './feature.ts'
import { gatewayHandlers } from './gateway.ts'
import { probeHandlers } from './probes.ts'
import { methodAt, Router } from './router.ts'
import { etcdError, grpcErrorOf, type CODES, type GrpcError } from './status.ts'
import { ServerTls } from './tls.ts'

const MIB = 1_048_576
const SESSION_OPTIONS = {
  settings: { maxConcurrentStreams: 1024, maxHeaderListSize: 16_384, initialWindowSize: 262_144 },
  // In megabytes. Our budgets refuse single calls long before Node would reset streams for this limit.
  maxSessionMemory: 1024,
}
const CONNECTION_WINDOW_BYTES = 4 * MIB
const CONNECTION_BUDGET_BYTES = 128 * MIB
const NODE_BUDGET_BYTES = 512 * MIB
const MAX_CALLS = 32_768
/** A connection that has shown no valid token is closed after this time, and may have only a few open streams. */
const ANONYMOUS_MS = 10_000
const MAX_ANONYMOUS_STREAMS = 16
/** A repaired authority leaves HPACK's table after some dozens of calls, so the client is asked to reconnect before. */
const REPAIRED_CALLS = 16
const KEEP_ALIVE_MS = 30_000

export async function create(node: NodeContext, config: EtcdConfig): Promise<RunningFeature<CellTls>> {
  const backend = createBackend(node, await node.load(kv))
  const addresses = new Addresses(node, config)
  const router = new Router(backend, addresses)
  const server = new GrpcServer(node, router)
  const tls = new ServerTls(node, () => addresses.hosts())
  const provides: CellTls = { secure: (socket) => tls.secure(socket) }
  const accept = (connection: RawConnection): void => server.accept(connection)
  const handlers = gatewayHandlers(backend, router, server)
  const own = createOwnPort(node, config, {
    handlers: [...handlers, ...probeHandlers(backend, router)],
    accept,
    ...provides,
  })
  return {
    provides,
    accept,
    handlers,
    start: async () => own?.start(),
    stop: async () => own?.stop(),
    checks: () => (own === undefined ? [] : tls.check()),
    answers: {
      async *etcd() {
        yield addresses.announced()
      },
    },
    tasks: [{ name: 'end gRPC streams that have no leader', everyMs: 1000, run: () => router.checkLeader() }],
  }
}

/** This port serves nothing but etcd's protocol, and only with TLS, so other machines may reach it. */
function createOwnPort(
  { api }: NodeContext,
  { host, port }: EtcdConfig,
  { handlers, accept, secure }: CellTls & { handlers: Handler[]; accept(connection: RawConnection): void },
): Listener | undefined {
  if (port === undefined) return undefined
  const connections = { takeovers: { http2: async () => accept }, secure, isSecureOnly: true }
  // The certificate already limits the names by which a client can reach the port.
  return api.createListener({ name: 'etcd', host, port, hosts: 'any', handlers, ...connections })
}

/** Serves gRPC on the HTTP/2 connections that the API hands over. */
class GrpcServer {
  readonly #router: Router
  readonly #log
  readonly #calls
  readonly #sessions = new Set<ServerHttp2Session>()
  readonly #budget = new Budget(NODE_BUDGET_BYTES)
  #openCalls = 0

  constructor({ api, log, metrics }: NodeContext, router: Router) {
    this.#router = router
    this.#log = log.forComponent('kairos:api')
    this.#calls = metrics.counter('kairos_etcd_calls_total', 'Finished calls by gRPC or JSON', ['method', 'status'])
    const connections = metrics.gauge('kairos_etcd_connections_entries', 'Open gRPC connections')
    const open = metrics.gauge('kairos_etcd_open_calls_entries', 'Open gRPC calls and streams')
    metrics.beforeScrape(() => {
      connections.set(this.#sessions.size)
      open.set(this.#openCalls)
    })
    api.stopping.addEventListener('abort', () => {
      router.endStreams()
      for (const session of this.#sessions) session.close()
    })
  }

  accept({ socket, keep }: RawConnection): void {
    socket.setKeepAlive(true, KEEP_ALIVE_MS)
    const deadline = setTimeout(() => socket.destroy(), ANONYMOUS_MS)
    // The API's sockets stay open when the client closes its half, which HTTP/2 does not expect.
    socket.once('end', () => socket.destroy()).once('close', () => clearTimeout(deadline))
    openConnection(socket, (wasRepaired) => {
      if (socket.destroyed) return
      const session = performServerHandshake(socket, SESSION_OPTIONS)
      let calls = 0
      if (wasRepaired) session.on('stream', () => ++calls === REPAIRED_CALLS && setImmediate(() => session.close()))
      this.#serve(socket, session, () => {
        if (!keep()) throw etcdError('E_CELL_BUSY')
        clearTimeout(deadline)
      })
    })
  }

  /** @param keep - called when the connection first shows a valid token */
  #serve(socket: Socket, session: ServerHttp2Session, keep: () => void): void {
    const budget = new Budget(CONNECTION_BUDGET_BYTES, this.#budget)
    let [isKept, anonymousStreams] = [false, 0]
    const onAuthenticated = (): void => {
      if (!isKept) keep()
      isKept = true
    }
    this.#sessions.add(session)
    session.on('error', () => session.destroy())
    session.once('connect', () => session.destroyed || session.setLocalWindowSize(CONNECTION_WINDOW_BYTES))
    session.once('close', () => this.#sessions.delete(session))
    session.on('stream', (stream, headers) => {
      if (headers[':method'] !== 'POST' || !headers['content-type']?.startsWith('application/grpc')) {
        stream.on('error', () => undefined).respond({ ':status': 415, 'content-type': 'text/plain' })
        return void stream.end('This node speaks only gRPC over HTTP/2. Use HTTP/1.1 for its API.\n')
      }
      const name = methodAt(headers[':path'])
      const method = name ?? 'other'
      const call = new GrpcCall({ socket, stream }, headers, budget, (status) => this.count(method, status))
      const isAnonymous = !isKept && name === 'Authenticate'
      this.#openCalls += 1
      anonymousStreams += Number(isAnonymous)
      stream.once('close', () => {
        this.#openCalls -= 1
        anonymousStreams -= Number(isAnonymous)
      })
      if (this.#openCalls > MAX_CALLS || (isAnonymous && anonymousStreams > MAX_ANONYMOUS_STREAMS))
        return call.end(etcdError('E_CELL_BUSY'))
      this.#router.serve(name, call, onAuthenticated).catch((error: unknown) => {
        if (!call.isEnded) call.end(this.failureOf(method, error))
      })
    })
  }

  count(method: string, status: keyof typeof CODES): void {
    this.#calls.inc({ method, status })
  }

  failureOf(method: string, error: unknown): GrpcError {
    const failure = grpcErrorOf(error)
    if (failure.status === 'Internal') this.#log.error('a gRPC call failed', { method, error })
    return failure
  }
}
