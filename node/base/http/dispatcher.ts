import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { trackingChanges } from './call-changes.ts'
import { authenticateOwner, checkRight, type Admit, type Asker, type Caller, type Credentials } from './caller.ts'
import { mediaTypeOf } from './media-type.ts'
import { validateParams } from './params.ts'
import { checkAction, checkResources, withoutSuggestion } from './rights.ts'
import { CAR_TYPE, type Route } from './route.ts'
import type { Call, Handler } from './serve.ts'
import { cidIn, subjectOf } from './subject.ts'
import { withNames, type NameOf } from './named-peers.ts'
import { Uploads } from './uploads.ts'

/** The journal's record of a call to an `admin` route. It holds no secrets and no content. */
export interface ApiCall {
  method: Route['method']
  /** The path as the route declares it. */
  path: string
  caller: string
  /** What the call was about, such as a CID or a name. */
  subject: string | null
  /** `ok`, or an error code. */
  outcome: string
  /** What `CallWatcher.begin` returned for this call. */
  before?: unknown
}

/** Hears of each call before its handler runs. */
export interface CallWatcher {
  /** Returns the state in which a call begins that will be recorded. */
  begin(): unknown
  /** Hears of a call that will not be recorded. */
  skip(route: Route): void
}

/** Decides on a call whose parameters are valid, and throws to refuse it. */
export type Authorizer = (route: Route, call: Pick<Call, 'caller' | 'params'>) => void | Promise<void>

/** Returns the handler that answers a call in place of this node's own, or else that one. */
export type Reroute = (call: Exchange<unknown> & Call, handler: Handler | undefined) => Handler | undefined

/** Answers `Caller.owns` for the resources of one feature. */
export type Ownership = (caller: Caller, action: string, resource?: string) => boolean

/** One call as a transport carries it. There are two transports: HTTP, and calls within the process, which include those of peers. */
export abstract class Exchange<Response> {
  readonly route: Route
  readonly caller: Caller
  /** Set by the dispatcher once the parameters are valid. */
  params!: Call['params']
  /** The last CID that the answer named. */
  createdCid: string | undefined
  onCid: ((cid: string) => void) | undefined
  nameOf: NameOf | undefined
  onNode: string | undefined

  constructor(route: Route, caller: Caller) {
    this.route = route
    this.caller = caller
  }

  abstract get signal(): AbortSignal

  /** This is made only when a handler reads it, because it needs the signal. */
  get asker(): Asker {
    return { caller: this.caller, signal: this.signal, stale: this.params['stale'] === true }
  }

  readonly answered = (document: unknown): void => {
    this.createdCid = cidIn(document) ?? this.createdCid
    if (this.createdCid !== undefined) this.onCid?.(this.createdCid)
  }

  readonly recheck = (): void => {
    checkAction(this.caller, this.route)
    checkResources(this.caller, this.route, this.params)
  }

  /** Returns the parameters as the caller gave them. */
  abstract readInput(): unknown
  /** Converts the handler's answer for this transport. */
  abstract respond(answer: unknown): Response | Promise<Response>
  /** Must call `record` exactly once. A change that streams its answer can still fail, so its outcome comes last. */
  abstract onOutcome(response: Response, record: (outcome: string) => void): void
}

/** The node's role, and where to ask for what that role does not serve. */
export interface RoleExplanation {
  role: string
  hint: string
}

/** Every call passes through `dispatch`, whatever its transport and its listener. */
export class Dispatcher {
  readonly authenticators: Admit[] = []
  readonly authorizers: Authorizer[] = []
  readonly callListeners: ((call: ApiCall) => void)[] = []
  readonly ownerships: Ownership[] = []
  explainRole = (): RoleExplanation => ({ role: 'different', hint: 'ask a full node of the mesh' })
  nameOf: NameOf | undefined
  watcher: CallWatcher | undefined
  reroute: Reroute = (_call, handler) => handler
  readonly #uploads = new Uploads()
  readonly #token: string

  constructor(token: string) {
    this.#token = token
  }

  /** @throws {CodedError} E_UNAUTHORIZED */
  async authenticate(credentials: Credentials): Promise<Caller> {
    for (const authenticator of this.authenticators) {
      const caller = await authenticator(credentials)
      if (caller?.may !== undefined) caller.owns ??= (action, resource) => this.#owns(caller, action, resource)
      if (caller !== undefined) return caller
    }
    return authenticateOwner(credentials.headers.authorization, this.#token)
  }

  /**
   * Checks the caller's right and action, validates the parameters, checks the resources, asks the authorisers, runs the
   * handler and records the call. A call that fails one of the first two steps is not recorded,
   * so that readers cannot make the journal grow.
   *
   * @param own - undefined if this node's role does not run the route
   */
  async dispatch<Response>(own: Handler | undefined, call: Exchange<Response> & Call): Promise<Response> {
    const { route } = call
    // A token may have no right to know the names of nodes.
    if (call.caller.may === undefined) call.nameOf = this.nameOf
    checkRight(call.caller, route.policy)
    checkAction(call.caller, route)
    call.params = validateParams(route.params, await call.readInput())
    // The journal records only what has happened.
    const isDryRun = (call.params as { dryRun?: unknown } | undefined)?.dryRun === true
    const record = route.policy === 'admin' && !route.isUnnoted && !isDryRun ? this.#recorder(call) : undefined
    if (record === undefined && !isDryRun) this.watcher?.skip(route)
    try {
      checkResources(call.caller, route, call.params)
      for (const authorize of this.authorizers) await authorize(route, call)
      const handler = this.reroute(call, own)
      if (handler === undefined) throw notInRole(route, this.explainRole())
      this.#watchUpload(call)
      const answer = route.method === 'GET' ? handler.answer(call) : trackingChanges(() => handler.answer(call))
      const response = await call.respond(await answer)
      if (record !== undefined) call.onOutcome(response, record)
      return response
    } catch (error) {
      record?.(codeOf(error))
      throw withNames(withoutSuggestion(call.caller, error), call.nameOf)
    }
  }

  #owns(caller: Caller, action: string, resource: string | undefined): boolean {
    const isUpload = action === 'content.read' && resource !== undefined && this.#uploads.has(caller, resource)
    return isUpload
      ? caller.refusal?.('job.run') === undefined
      : this.ownerships.some((owns) => owns(caller, action, resource))
  }

  /** An archive of blocks does not count, because it can link to content whose bytes the caller does not have. */
  #watchUpload(call: Exchange<unknown> & Call): void {
    const { route, caller } = call
    if (route.path !== '/api/v1/add' || caller.tokenName === undefined) return
    if (mediaTypeOf(call.header('content-type')) !== CAR_TYPE) call.onCid = this.#uploads.begin(caller.tokenName)
  }

  #recorder(call: Exchange<unknown>): (outcome: string) => void {
    const { route, params, caller } = call
    const begun = this.watcher && { before: this.watcher.begin() }
    // The listeners run later, so that the caller does not wait for them.
    return (outcome) =>
      void setImmediate(() => {
        const subject = subjectOf(route, params, call.createdCid)
        const record = { method: route.method, path: route.path, caller: caller.name, subject, outcome, ...begun }
        for (const listener of this.callListeners) listener(record)
      })
  }
}

function notInRole({ policy, path }: Route, { role, hint }: RoleExplanation): CodedError {
  const what = policy === 'admin' ? 'do' : 'know'
  return new CodedError('E_NOT_IN_ROLE', `a ${role} node cannot ${what} this, because only other roles serve ${path}`, {
    hint,
  })
}
