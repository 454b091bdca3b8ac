import type { IncomingMessage, ServerResponse } from 'node:http'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import type { Log } from '../telemetry/log.ts'
import { bytes, json, ndjson } from './answer.ts'
import type { Caller } from './caller.ts'
import { Exchange } from './dispatcher.ts'
import { Reply } from './reply.ts'
import { checkContentType, readInput, readUpload } from './request.ts'
import type { Route } from './route.ts'
import type { Router, Target } from './router.ts'
import { contentOf, Upgrade, type Call } from './serve.ts'
import { onSharedAbort } from './shared-abort.ts'

/** What all calls of one listener share. */
export interface CallContext {
  router: Pick<Router, 'pathValues'>
  log: Log
  /** Aborts when the listener stops. */
  signal: AbortSignal
  /** Exempts a request from the timeout for whole requests. */
  expectUpload(request: IncomingMessage): void
}

/** A call over HTTP. Handlers destructure it, so the functions of `Call` are bound. */
export class HttpCall extends Exchange<Reply | Upgrade> implements Call {
  readonly outgoing: ServerResponse
  readonly isForSending = true
  readonly #target: Target
  readonly #context: CallContext
  /** The code of the error that ended the answer early. */
  #failure: string | undefined
  #signal: AbortSignal | undefined

  constructor(
    route: Route,
    { caller, target }: { caller: Caller; target: Target },
    outgoing: ServerResponse,
    context: CallContext,
  ) {
    super(route, caller)
    this.outgoing = outgoing
    this.#target = target
    this.#context = context
  }

  /** The signal is created on first use, because most calls never need it. */
  get signal(): AbortSignal {
    return (this.#signal ??= signalOf(this.outgoing, this.#context.signal, this.caller.ended))
  }

  readonly header = (name: string): string | undefined => this.outgoing.req.headers[name]?.toString()

  readonly upload = (): AsyncIterable<Uint8Array> => {
    const incoming = this.outgoing.req
    return readUpload(incoming, () => {
      this.#context.expectUpload(incoming)
      if (incoming.headers.expect !== undefined) this.outgoing.writeContinue()
    })
  }

  readonly brokenOff = (error: unknown): void => {
    this.#failure = codeOf(error)
    if (!this.signal.aborted) this.#context.log.warn('answer broken off', { path: this.route.path, error })
  }

  readInput(): unknown {
    const { route, outgoing } = this
    checkContentType(route, outgoing.req.headers['content-type'])
    const inPath = this.#context.router.pathValues(route, this.#target)
    return readInput(route, inPath, this.#target.search, outgoing)
  }

  respond(answer: unknown): Reply | Upgrade | Promise<Reply> {
    if (answer instanceof Upgrade && this.route.action !== undefined) return closedWith(this.caller.ended, answer)
    if (answer instanceof Reply || answer instanceof Upgrade) return answer
    const content = contentOf(this.route, this, answer)
    if ('document' in content) return json(content.document)
    return 'rows' in content ? ndjson(this, content.rows) : bytes(this, content.chunks, content.type)
  }

  onOutcome(response: Reply | Upgrade, record: (outcome: string) => void): void {
    const { route, outgoing } = this
    if (response instanceof Upgrade || !response.isStream) record('ok')
    else if (outgoing.closed) record('E_CLIENT_GONE')
    else if (route.method === 'GET') record('ok')
    else outgoing.once('close', () => record(this.#failure ?? (outgoing.writableEnded ? 'ok' : 'E_CLIENT_GONE')))
  }
}

/** Closes an upgraded connection when its caller's token ends. */
function closedWith(ended: AbortSignal | undefined, upgrade: Upgrade): Upgrade {
  if (ended === undefined) return upgrade
  return new Upgrade((request, socket, head) => {
    const close = (): void => void socket.destroy()
    if (ended.aborted) return close()
    socket.once('close', onSharedAbort(ended, close))
    upgrade.accept(request, socket, head)
  })
}

function signalOf(outgoing: ServerResponse, stopping: AbortSignal, ended: AbortSignal | undefined): AbortSignal {
  const gone = new AbortController()
  // A response also closes when it is complete. After HEAD nobody reads the body, so its source must stop.
  const onClose = () => {
    if (!outgoing.writableFinished || outgoing.req.method === 'HEAD')
      gone.abort(new CodedError('E_CLIENT_GONE', 'the client has hung up'))
  }
  if (outgoing.closed) onClose()
  else outgoing.once('close', onClose)
  return anySignal([gone.signal, stopping, ...(ended ? [ended] : [])])
}
