import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import { CodedError, codeOf } from '../../protocols/shared/errors.ts'
import { failure } from './answer.ts'
import { kindOf } from '../host/errors.ts'
import type { Config } from '../config/schema.ts'
import type { Log } from '../telemetry/log.ts'
import type { Metrics } from '../telemetry/metrics.ts'
import { checkNames, checkRight, type Admit, type Right } from './guard.ts'
import { send, type Reply } from './reply.ts'
import { checkContentType, readParams, readUpload } from './request.ts'
import type { Route } from './route.ts'
import { noRoute, queryOf, Router, type Target } from './router.ts'
import type { Call, Handler } from './serve.ts'
import { cidIn, subjectOf } from './subject.ts'

/** A call that was to change something: without secrets and content. */
export interface ApiCall {
  path: string
  /** what it was about, where a parameter names it */
  subject: string | null
  /** `ok`, or the code of the refusal */
  outcome: string
}

export interface AppInit {
  config: Config
  metrics: Metrics
  /** All that there are; who calls one without a handler is told that this node does not run it. */
  routes: readonly Route[]
  handlers: readonly Handler[]
  token: string
  /** Who else may call. */
  admit?: readonly Admit[] | undefined
  log: Log
  /** Aborts when the API stops. */
  signal: AbortSignal
  /** Told of each call that was to change something. */
  onCall?: ((call: ApiCall) => void) | undefined
  /** Tells the server that this request's body may take its time. */
  expectUpload(request: IncomingMessage): void
}

/**
 * Puts the route table behind its checks, in this order: names, route, method, token, content
 * type, parameters. What fails is refused before a handler runs.
 */
export function createApp(init: AppInit): RequestListener {
  const { config, log } = init
  const router = new Router(init.routes)
  const handlers = new Map(init.handlers.map((handler) => [handler.route, handler]))
  const allowed = [config.api.host, ...config.api.allow_hosts]
  const count = requestMetrics(init.metrics)
  return async ({ method = '', url = '', headers, socket }, outgoing) => {
    const began = performance.now()
    // A declared one, so that nobody can make logs and labels grow with paths of their own.
    let path = 'other'
    let reply: Reply
    try {
      const target = router.find(url)
      path = target.routes[0]?.path ?? path
      checkNames(headers.host, headers.origin, { allowed, localAddress: socket.localAddress })
      const route = target.routes.find((route) => route.method === (method === 'HEAD' ? 'GET' : method))
      if (route === undefined) reply = refuseUnknown(method, target)
      else reply = await answer(handlers.get(route) ?? notHere(route), target, outgoing, init)
    } catch (error) {
      if (kindOf(error).status === 500) log.error('request failed', { path, error })
      reply = failure(error)
    }
    const seconds = (performance.now() - began) / 1000
    send(reply, outgoing).catch((error: unknown) => {
      log.error('request failed', { path, error })
      outgoing.destroy()
    })
    count(path, reply.status, seconds)
  }
}

async function answer(handler: Handler, target: Target, outgoing: ServerResponse, init: AppInit): Promise<Reply> {
  const { route } = handler
  const incoming = outgoing.req
  const { token, admit = [] } = init
  const right = route.policy === 'none' ? 'read' : checkRight(incoming, route.policy, { token, admit })
  checkContentType(route, incoming.headers['content-type'])
  const params = await readParams(route, queryOf(route, target), incoming)
  const call = new HttpCall(route, { params, right }, outgoing, init)
  if (route.policy !== 'admin' || route.isUnnoted) return handler.answer(call)
  // The caller need not wait for those who are told.
  const tell = (outcome: string) =>
    void setImmediate(() => init.onCall?.({ path: route.path, subject: subjectOf(route, params, call.made), outcome }))
  try {
    const reply = await handler.answer(call)
    // A change that answers with a stream may still fail, so its outcome is known only at the end.
    if (route.method === 'POST' && reply.isStream && !outgoing.closed)
      outgoing.once('close', () => tell(call.failure ?? (outgoing.writableEnded ? 'ok' : 'E_CLIENT_GONE')))
    else tell(reply.isStream && outgoing.closed ? 'E_CLIENT_GONE' : 'ok')
    return reply
  } catch (error) {
    tell(codeOf(error))
    throw error
  }
}

/** A class for its getter (docs/dependencies.md, "Node"). Handlers take it apart, so its functions are bound. */
class HttpCall implements Call {
  readonly params: Call['params']
  readonly right: Right
  readonly outgoing: ServerResponse
  /** The CID that the answer named last. */
  made: string | undefined
  /** The code of the error that broke the answer off. */
  failure: string | undefined
  readonly #route: Route
  readonly #init: AppInit
  #signal: AbortSignal | undefined

  constructor(
    route: Route,
    { params, right }: Pick<Call, 'params' | 'right'>,
    outgoing: ServerResponse,
    init: AppInit,
  ) {
    this.params = params
    this.right = right
    this.outgoing = outgoing
    this.#route = route
    this.#init = init
  }

  /** Made when it is first asked for: most calls do not. */
  get signal(): AbortSignal {
    return (this.#signal ??= signalOf(this.outgoing, this.#init.signal))
  }

  readonly header = (name: string): string | undefined => this.outgoing.req.headers[name]?.toString()

  readonly upload = (): AsyncIterable<Uint8Array> => {
    const incoming = this.outgoing.req
    return readUpload(incoming, () => {
      this.#init.expectUpload(incoming)
      if (incoming.headers.expect !== undefined) this.outgoing.writeContinue()
    })
  }

  readonly answered = (document: unknown): void => {
    this.made = cidIn(document) ?? this.made
  }

  readonly brokenOff = (error: unknown): void => {
    this.failure = codeOf(error)
    if (!this.signal.aborted) this.#init.log.warn('answer broken off', { path: this.#route.path, error })
  }
}

function signalOf(outgoing: ServerResponse, stopping: AbortSignal): AbortSignal {
  const gone = new AbortController()
  // It closes after every answer, too. After HEAD nobody reads the body.
  const onClose = () => {
    if (!outgoing.writableFinished || outgoing.req.method === 'HEAD')
      gone.abort(new CodedError('E_CLIENT_GONE', 'the client has hung up'))
  }
  if (outgoing.closed) onClose()
  else outgoing.once('close', onClose)
  return AbortSignal.any([gone.signal, stopping])
}

function notHere(route: Route): Handler {
  const error = new CodedError('E_NOT_IN_ROLE', `the role of this node has nothing at ${route.path}`, {
    hint: 'ask a full node of the mesh: kairos --path DIR, or --api URL',
  })
  return { route, answer: () => Promise.reject(error) }
}

function refuseUnknown(method: string, { routes, path }: Target): Reply {
  if (routes.length === 0) return failure(noRoute())
  const allow = routes.map((route) => route.method).join(', ')
  return failure(new CodedError('E_METHOD', `${path} takes ${allow}, not ${method}`), { allow })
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
