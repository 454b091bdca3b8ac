import type { Socket } from 'node:net'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Config } from '../config/schema.ts'
import type { Service } from '../host/service.ts'
import type { NodeLog } from '../telemetry/log.ts'
import type { Metrics } from '../telemetry/metrics.ts'
import type { Scheduled } from '../host/task.ts'
import type { Admit, Caller } from './caller.ts'
import { Dispatcher, type ApiCall, type Authorizer, type Ownership } from './dispatcher.ts'
import { Listener, type ListenerOptions } from './listener.ts'
import { LocalCall, type CallOptions } from './local-call.ts'
import type { NameOf } from './named-peers.ts'
import type { DocumentOf, GivenParams, Endpoint, Route, RowOf } from './route.ts'
import { RouteTable, type ServedRoutes } from './route-table.ts'
import type { Content, Handler, TypedBytes } from './serve.ts'
import { UnixSocket } from './unix-socket.ts'

/** The kinds of content that the route declares. */
type ContentOf<R extends Route> = Route extends R
  ? Content
  : | (R['answers'] extends { document: object } ? { document: DocumentOf<R> } : never)
    | (R['answers'] extends { rows: object } ? { rows: AsyncIterable<RowOf<R>> } : never)
    | (R['answers'] extends { bytes: object } ? TypedBytes : never)

/** What a feature gets as `node.api`. */
export interface FeatureApi {
  /** Loads all routes of the API, including those of features that have not been used yet. */
  routes(): Promise<readonly Route[]>
  /**
   * Calls a route within the process, with the same validation, authorisation and journal as over HTTP. It works once all
   * features have started. The caller must read a stream to its end, leave its loop, or abort the signal.
   */
  call<R extends Route>(route: R, params: GivenParams<R>, options: CallOptions): Promise<ContentOf<R>>
  /** Finds the caller of a token that arrived by another transport. @throws {CodedError} E_UNAUTHORIZED */
  authenticate(token: string): Promise<Caller>
  /** Finds the caller of a connection's client certificate. @throws {CodedError} E_UNAUTHORIZED */
  authenticateConnection(socket: Socket): Promise<Caller>
  /** The API's address for clients on this machine. It is empty until the API listens. */
  url(): string
  /** Registers a check for every call of every transport. */
  authorize(authorizer: Authorizer): void
  /** Registers the journal, which notes the state before a call and counts the calls that it leaves out. */
  watchCalls(watcher: Dispatcher['watcher']): void
  /** Registers the source of the names that stand for peer ids in the messages of errors. */
  namePeers(nameOf: NameOf): void
  /** Lets tokens use resources that they have made themselves, although their rights do not cover these. */
  recognizeOwners(ownership: Ownership): void
  /** Registers what passes calls on to other nodes. */
  reroute(reroute: Dispatcher['reroute']): void
  /** Words the refusal of a route that this node's role does not serve. */
  explainRole(explain: Dispatcher['explainRole']): void
  /**
   * Creates a server on another port. The feature must start and stop it. Its routes that need a token are served only
   * while the API is, because the journal and other features' authorisers may not be running before and after.
   */
  createListener(options: ListenerOptions): Listener
  /** Serves the API on a connection that has arrived at another port. */
  accept(socket: Socket): void
  /** Aborts when the API begins to stop. A feature then has a second to close the connections that it has taken over. */
  readonly stopping: AbortSignal
  /** Says why the node has no Unix socket although it should have one. */
  socketProblem(): string | undefined
}

export interface Api extends Service {
  /** The address for clients on this machine. It is known after `start`. */
  readonly url: string
}

export interface ApiInit extends Scheduled {
  loadRoutes(): Promise<readonly Route[]>
  token: string
  config: Pick<Config, 'api'>
  metrics: Metrics
  log: Pick<NodeLog, 'forComponent'>
}

type ServeOptions = Pick<ListenerOptions, 'takeovers' | 'secure'> & { directory?: string }

/** The node's API. Features register through `hooks`, and `serve` then makes the server for their handlers. */
export class ApiHost {
  readonly hooks: {
    api: FeatureApi
    admit(authenticator: Admit): void
    onCall(listener: (call: ApiCall) => void): void
  }
  readonly #init: ApiInit
  readonly #dispatcher: Dispatcher
  readonly #stopping = new AbortController()
  #table: RouteTable | undefined
  #socket: UnixSocket | undefined
  #listener: Listener | undefined

  constructor(init: ApiInit) {
    const dispatcher = new Dispatcher(init.token)
    this.#init = init
    this.#dispatcher = dispatcher
    this.hooks = {
      admit: (authenticator) => void dispatcher.authenticators.push(authenticator),
      onCall: (listener) => void dispatcher.callListeners.push(listener),
      api: {
        routes: () => init.loadRoutes(),
        call: (route, params, options) => this.#call(route, params, options) as Promise<never>,
        authenticate: (token) => dispatcher.authenticate({ headers: { authorization: `Bearer ${token}` } }),
        authenticateConnection: (socket) => dispatcher.authenticate({ headers: {}, socket }),
        url: () => this.#listener?.url ?? '',
        authorize: (authorizer) => void dispatcher.authorizers.push(authorizer),
        watchCalls: (watcher) => void (dispatcher.watcher = watcher),
        namePeers: (nameOf) => void (dispatcher.nameOf = nameOf),
        recognizeOwners: (ownership) => void dispatcher.ownerships.push(ownership),
        reroute: (reroute) => void (dispatcher.reroute = reroute),
        explainRole: (explain) => void (dispatcher.explainRole = explain),
        accept: (socket) => (this.#listener === undefined ? void socket.destroy() : this.#listener.accept(socket)),
        stopping: this.#stopping.signal,
        socketProblem: () => this.#socket?.problem,
        createListener: (options) =>
          this.#listen({ ...options, handlers: options.handlers.map((handler) => this.#whileServing(handler)) }),
      },
    }
  }

  /**
   * `checkConfig` has already decided whether the configured address may be exposed to other machines.
   *
   * @param options.directory - the node's directory; without it there is no Unix socket
   */
  serve(served: ServedRoutes, { directory, ...connections }: ServeOptions = {}): Api {
    const { config, metrics, log } = this.#init
    const { host, allow_hosts, cors_origins } = config.api
    this.#table = new RouteTable(served)
    const listener = this.#listen({
      ...config.api,
      name: 'api',
      handlers: served.handlers,
      table: this.#table,
      hosts: [host, ...allow_hosts],
      corsOrigins: cors_origins,
      onAnswer: requestMetrics(metrics),
      ...connections,
    })
    this.#listener = listener
    if (directory !== undefined)
      this.#socket = new UnixSocket(directory, config.api.socket, (socket) => listener.acceptLocal(socket))
    return {
      name: listener.name,
      get url() {
        return listener.url
      },
      start: async () => {
        await listener.start()
        await this.#socket?.start()
        const [apiLog, problem] = [log.forComponent('kairos:api'), this.#socket?.problem]
        if (problem !== undefined) apiLog.warn('the API has no Unix socket', { problem })
        apiLog.info('API listening', { url: listener.url })
      },
      stop: async () => {
        this.#stopping.abort(new CodedError('E_STOPPING', 'the node is stopping'))
        await Promise.all([listener.stop(), this.#socket?.stop()])
      },
    }
  }

  #listen(options: ListenerOptions): Listener {
    const { log, scheduler } = this.#init
    return new Listener({ ...options, scheduler }, this.#dispatcher, log.forComponent(`kairos:${options.name}`))
  }

  #whileServing(handler: Handler): Handler {
    if (handler.route.policy === 'none') return handler
    return {
      ...handler,
      answer: async (call) => {
        if (this.#table === undefined) throw stillStarting()
        this.#stopping.signal.throwIfAborted()
        return handler.answer(call)
      },
    }
  }

  /** @param asked - the library shares code with the commands, which may name a route by its endpoint */
  async #call(asked: Route | Endpoint, params: unknown, options: CallOptions): Promise<Content> {
    if (this.#table === undefined) throw stillStarting()
    if (!('params' in asked) || this.#table.handlerOf(asked) === undefined) await this.#table.load(asked.path)
    const route =
      'params' in asked ? asked : this.#table.find(asked.path).routes.find(({ method }) => method === asked.method)!
    const call = new LocalCall(route, params, options, this.#stopping.signal)
    return this.#dispatcher.dispatch(this.#table.handlerOf(route), call)
  }
}

function stillStarting(): CodedError {
  return new CodedError('E_STOPPING', 'the node is still starting', { hint: 'try again in a moment' })
}

function requestMetrics({ counter, histogram }: Metrics) {
  const requests = counter('kairos_api_requests_total', 'Answered HTTP requests', ['path', 'status'])
  const buckets = [0.001, 0.005, 0.02, 0.1, 0.5, 2, 10]
  const duration = histogram({ name: 'kairos_api_request_seconds', help: 'Time to the first byte', buckets })
  return (path: string, status: number, seconds: number): void => {
    duration.observe(seconds)
    requests.inc({ path, status: String(status) })
  }
}
