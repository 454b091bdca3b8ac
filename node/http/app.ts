import type { HttpBindings } from '@hono/node-server'
import { Hono, type Context } from 'hono'
import { CodedError, codeOf } from '../../protocols/shared/errors.ts'
import { failure } from './answer.ts'
import { kindOf } from '../host/errors.ts'
import type { Config } from '../config/schema.ts'
import type { Log } from '../telemetry/log.ts'
import type { Metrics } from '../telemetry/metrics.ts'
import { checkNames, checkRight, type Admit, type Right } from './guard.ts'
import { checkContentType, readParams, readUpload } from './request.ts'
import { isAt, type Route } from './route.ts'
import type { Call, Handler } from './serve.ts'

type Env = { Bindings: HttpBindings }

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
  expectUpload(request: HttpBindings['incoming']): void
}

/**
 * Puts the route table behind its checks, in this order: names, route, method, token, content
 * type, parameters. What fails is refused before a handler runs.
 */
export function createApp(init: AppInit): Hono<Env> {
  const app = new Hono<Env>()
  const guarded = guard(init)
  const handlers = new Map(init.handlers.map((handler) => [handler.route, handler]))
  for (const route of init.routes)
    app.on(route.method, route.path, (c) =>
      guarded(c, route.path, () => answer(handlers.get(route) ?? notHere(route), c, init)),
    )
  app.notFound((c) => guarded(c, pathOf(c, init.routes), () => refuseUnknown(c, init.routes)))
  return app
}

async function answer(handler: Handler, c: Context<Env>, init: AppInit): Promise<Response> {
  const { route } = handler
  const { incoming } = c.env
  const { token, admit = [] } = init
  const right = route.policy === 'none' ? 'read' : checkRight(incoming, route.policy, { token, admit })
  checkContentType(route, c.req.header('content-type'))
  const params = await readParams(route, queryOf(route, c.req.url), incoming)
  const call = new HttpCall(route, { params, right }, c, init)
  if (route.policy !== 'admin' || route.isUnnoted) return handler.answer(call)
  // The caller need not wait for those who are told.
  const tell = (outcome: string) =>
    void setImmediate(() => init.onCall?.({ path: route.path, subject: subjectOf(call.params), outcome }))
  try {
    const response = await handler.answer(call)
    tell('ok')
    return response
  } catch (error) {
    tell(codeOf(error))
    throw error
  }
}

/** A class for its getter (docs/dependencies.md, "Node"). Handlers take it apart, so its functions are bound. */
class HttpCall implements Call {
  readonly params: Call['params']
  readonly right: Right
  readonly outgoing: HttpBindings['outgoing']
  readonly #route: Route
  readonly #context: Context<Env>
  readonly #init: AppInit
  #signal: AbortSignal | undefined

  constructor(route: Route, { params, right }: Pick<Call, 'params' | 'right'>, context: Context<Env>, init: AppInit) {
    this.params = params
    this.right = right
    this.outgoing = context.env.outgoing
    this.#route = route
    this.#context = context
    this.#init = init
  }

  /** Made when it is first asked for: most calls do not. */
  get signal(): AbortSignal {
    return (this.#signal ??= signalOf(this.outgoing, this.#init.signal))
  }

  readonly header = (name: string): string | undefined => this.#context.req.header(name)

  readonly upload = (): AsyncIterable<Uint8Array> => {
    const { incoming } = this.#context.env
    return readUpload(incoming, () => {
      this.#init.expectUpload(incoming)
      if (incoming.headers.expect !== undefined) this.outgoing.writeContinue()
    })
  }

  readonly brokenOff = (error: unknown): void => {
    if (!this.signal.aborted) this.#init.log.warn('answer broken off', { path: this.#route.path, error })
  }
}

function signalOf(outgoing: HttpBindings['outgoing'], stopping: AbortSignal): AbortSignal {
  const gone = new AbortController()
  // It closes after every answer, too.
  const onClose = () => {
    if (!outgoing.writableFinished) gone.abort(new CodedError('E_CLIENT_GONE', 'the client has hung up'))
  }
  if (outgoing.closed) onClose()
  else outgoing.once('close', onClose)
  return AbortSignal.any([gone.signal, stopping])
}

/** Parameters that name what is changed, the telling ones first. None of them is a secret. */
const SUBJECTS = ['cid', 'name', 'peer', 'member', 'motion', 'address']
const MAX_SUBJECT_CHARS = 128

function subjectOf(params: Record<string, unknown>): string | null {
  const subject = SUBJECTS.map((name) => params[name]).find((value) => typeof value === 'string')
  return subject === undefined ? null : String(subject).slice(0, MAX_SUBJECT_CHARS)
}

function queryOf(route: Route, url: string): URLSearchParams {
  const hasRest = route.path.endsWith('/*')
  if (!hasRest && !url.includes('?')) return new URLSearchParams()
  const { pathname, searchParams } = new URL(url)
  if (hasRest) searchParams.append('rest', decoded(pathname.slice(route.path.length - 1)))
  return searchParams
}

/** @throws {CodedError} E_NO_ROUTE for a lone `%` */
function decoded(path: string): string {
  try {
    return decodeURIComponent(path)
  } catch {
    throw noRoute()
  }
}

function notHere(route: Route): Handler {
  const error = new CodedError('E_NOT_IN_ROLE', `the role of this node has nothing at ${route.path}`, {
    hint: 'ask a full node of the mesh: kairos --path DIR, or --api URL',
  })
  return { route, answer: () => Promise.reject(error) }
}

function refuseUnknown(c: Context<Env>, routes: readonly Route[]): Response {
  const methods = routes.filter((route) => isAt(route, c.req.path)).map(({ method }) => method)
  if (methods.length === 0) return failure(noRoute())
  const allow = methods.join(', ')
  const error = new CodedError('E_METHOD', `${c.req.path} takes ${allow}, not ${c.req.method.slice(0, 20)}`)
  return failure(error, { allow })
}

export function noRoute(): CodedError {
  return new CodedError('E_NO_ROUTE', 'there is nothing at this path', {
    hint: 'see /api/v1/openapi.json for what there is',
  })
}

/** A declared path, so that nobody can make logs and labels grow with paths of their own. */
function pathOf(c: Context<Env>, routes: readonly Route[]): string {
  return routes.find((route) => isAt(route, c.req.path))?.path ?? 'other'
}

/** What surrounds every answer: the check of names, errors as documents, metrics. */
function guard({ config: { api }, metrics: { counter, histogram }, log }: AppInit) {
  const requests = counter('kairos_api_requests_total', 'Answered HTTP requests', ['path', 'status'])
  const buckets = [0.001, 0.005, 0.02, 0.1, 0.5, 2, 10]
  const duration = histogram({ name: 'kairos_api_request_seconds', help: 'Time to the first byte', buckets })
  const allowed = [api.host, ...api.allow_hosts]
  return async (c: Context<Env>, path: string, respond: () => Response | Promise<Response>): Promise<Response> => {
    const began = performance.now()
    const { headers, socket } = c.env.incoming
    let response: Response
    try {
      checkNames(headers.host, headers.origin, { allowed, localAddress: socket.localAddress })
      response = await respond()
    } catch (error) {
      if (kindOf(error).status === 500) log.error('request failed', { path, error })
      response = failure(error)
    }
    duration.observe((performance.now() - began) / 1000)
    requests.inc({ path, status: String(response.status) })
    return response
  }
}
