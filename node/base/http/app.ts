import type { IncomingMessage, ServerResponse } from 'node:http'
import { unescape } from 'node:querystring'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { kindOf } from '../host/errors.ts'
import { failure } from './answer.ts'
import { ANONYMOUS } from './caller.ts'
import { allowOrigin, isPreflight, preflight } from './cors.ts'
import type { Dispatcher } from './dispatcher.ts'
import { checkHost, checkOrigin } from './guard.ts'
import { HttpCall, type CallContext } from './http-call.ts'
import { send, type Reply } from './reply.ts'
import type { Route } from './route.ts'
import { RouteTable } from './route-table.ts'
import { noRoute, type Target } from './router.ts'
import { Upgrade, type Handler } from './serve.ts'

/** A path that asks another node, such as `/nodes/nas/api/v1/status`. */
const ON_NODE = /^\/nodes\/([^/?]+)(\/api\/.*)$/

/** What a listener serves, and to whom. */
export interface AppOptions {
  /** The section of the configuration that holds `host` and `port`. Error messages name it. */
  name: string
  handlers: readonly Handler[]
  /** The default holds the handlers and their routes. */
  table?: RouteTable
  /**
   * The names that `Host` and `Origin` may carry besides loopback and the listener's own address. `any` turns both
   * checks off, which is safe only if every website may read what the listener serves without a token.
   */
  hosts?: readonly string[] | 'any'
  /** The origins whose pages may read the answers (CORS); `*` allows all. */
  corsOrigins?: readonly string[]
  /** Replaces the usual error document. */
  formatError?(error: unknown): Reply
  /** Called for every answer, with the declared path of its route and the time to its first byte. */
  onAnswer?(path: string, status: number, seconds: number): void
}

/** Gives the connection of an upgrade request to its handler. */
type HandOver = (upgrade: Upgrade) => void

/** Turns HTTP requests into calls. It checks the host, the origin, the route, the method and the credentials, in this order. */
export class App {
  readonly #options: AppOptions
  readonly #dispatcher: Dispatcher
  readonly #context: CallContext
  readonly #table: RouteTable

  constructor(options: AppOptions, dispatcher: Dispatcher, context: Omit<CallContext, 'router'>) {
    this.#options = options
    this.#dispatcher = dispatcher
    this.#table = options.table ?? new RouteTable(options)
    this.#context = { ...context, router: this.#table }
  }

  /** Other requests with an `Upgrade` header, such as offers of HTTP/2, are answered as if they had none. */
  isUpgrade({ method, url = '', headers }: IncomingMessage): boolean {
    try {
      const target = this.#table.find(url)
      if (this.#table.isDormant(target.path)) return headers.upgrade?.toLowerCase() === 'websocket'
      const route = target.routes.find((route) => route.method === method)
      return route?.answers.upgrade !== undefined && route.answers.upgrade === headers.upgrade?.toLowerCase()
    } catch {
      return false
    }
  }

  /** Never rejects. @param handOver - given only for an upgrade request */
  async handle(outgoing: ServerResponse, handOver?: HandOver): Promise<void> {
    const began = performance.now()
    const { log } = this.#context
    const { method, url: asked = '' } = outgoing.req
    const [, onNode, url = asked] = (this.#options.name === 'api' && ON_NODE.exec(asked)) || []
    let route: Route | undefined
    // Only declared paths appear in logs and labels, so that clients cannot make them grow.
    let path = 'other'
    let reply: Reply | Upgrade
    try {
      const isCors = allowOrigin(outgoing, this.#options.corsOrigins ?? [])
      let target = this.#table.find(url)
      if (this.#table.isPending(target.path)) {
        this.#checkNames(outgoing.req, isCors)
        // A browser sends no token with a preflight request.
        const isOpen = this.#table.isOpen(target.path) || (isCors && isPreflight(outgoing.req))
        if (!isOpen && this.#table.isDormant(target.path)) await this.#dispatcher.authenticate(outgoing.req)
        await this.#table.load(target.path)
        target = this.#table.find(url)
      }
      route = target.routes.find((route) => route.method === (method === 'HEAD' ? 'GET' : method))
      path = (route ?? target.routes[0])?.path ?? path
      this.#checkNames(outgoing.req, isCors)
      if (target.routes.length === 0) throw noRoute()
      if (isCors && isPreflight(outgoing.req)) reply = preflight(outgoing.req, methodsOf(target))
      else if (route === undefined) throw wrongMethod(outgoing, target)
      else reply = await this.#call(route, { ...target, onNode }, outgoing, handOver !== undefined)
      if (reply instanceof Upgrade) handOver!(reply)
    } catch (error) {
      if (kindOf(error).status === 500) log.error('request failed', { path, error })
      const format = (route && this.#table.handlerOf(route)?.formatError) ?? this.#options.formatError ?? failure
      reply = format(error)
    }
    const seconds = (performance.now() - began) / 1000
    if (reply instanceof Upgrade) return this.#options.onAnswer?.(path, 101, seconds)
    send(reply, outgoing).catch((error: unknown) => {
      log.error('request failed', { path, error })
      outgoing.destroy()
    })
    this.#options.onAnswer?.(path, reply.status, seconds)
  }

  #checkNames({ headers, socket }: IncomingMessage, isCors: boolean): void {
    const { hosts = [] } = this.#options
    if (hosts === 'any') return
    checkHost(headers.host, hosts, socket.localAddress)
    if (!isCors) checkOrigin(headers.origin, headers.host, hosts)
  }

  async #call(
    route: Route,
    target: Target & { onNode: string | undefined },
    outgoing: ServerResponse,
    isUpgrade: boolean,
  ): Promise<Reply | Upgrade> {
    const { upgrade } = route.answers
    if (upgrade !== undefined) {
      if (!isUpgrade)
        throw new CodedError('E_PARAMETER', `${route.path} accepts only requests to upgrade the connection`, {
          hint: `send the headers "Connection: Upgrade" and "Upgrade: ${upgrade}"`,
        })
      // Browsers apply no same-origin policy to WebSockets, and send a host's cookies from all of its ports.
      delete outgoing.req.headers.cookie
    }
    const caller = route.policy === 'none' ? ANONYMOUS : await this.#dispatcher.authenticate(outgoing.req)
    const call = new HttpCall(route, { caller, target }, outgoing, this.#context)
    call.onNode = target.onNode && unescape(target.onNode)
    return this.#dispatcher.dispatch(this.#table.handlerOf(route), call)
  }
}

function methodsOf({ routes }: Target): string {
  return [...new Set(routes.map(({ method }) => method))].join(', ')
}

function wrongMethod(outgoing: ServerResponse, target: Target): CodedError {
  outgoing.setHeader('allow', methodsOf(target))
  return new CodedError('E_METHOD', `${target.path} takes ${methodsOf(target)}, not ${outgoing.req.method}`)
}
