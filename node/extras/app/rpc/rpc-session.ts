import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Caller } from '../../../base/http/caller.ts'
import type { Backend, Params } from './calls.ts'
import { describeMethods } from './describe.ts'
import { MAX_OPEN_CALLS, MAX_OPEN_STREAMS } from './limits.ts'
import type { Link, Receiver } from './link.ts'
import type { Lobby } from './lobby.ts'
import { isEndless } from '../../../base/http/methods.ts'
import { onSharedAbort } from '../../../base/http/shared-abort.ts'
import { RpcCall, type Respond } from './rpc-call.ts'
import { repeatError } from '../../../base/http/repeats.ts'
import { errorText, parseMessage, resultText, type Id, type Refusal, type Request } from './rpc-messages.ts'

/** The node reads ahead of the calls that it runs by this much, so that a cancellation can overtake them. */
const MAX_WAITING_BYTES = 262_144

interface Waiting {
  request: Request
  respond: Respond
  bytes: number
}

/** The JSON-RPC protocol of one connection (docs/extras/programs.md, "JSON-RPC"). */
export class RpcSession implements Receiver {
  readonly #backend: Backend
  readonly #link: Link
  readonly #lobby: Lobby
  readonly #keep: (() => boolean) | undefined
  /** The running calls by their id. A notification is its own key. */
  readonly #open = new Map<Id | RpcCall, RpcCall>()
  #waiting: Waiting[] = []
  #waitingBytes = 0
  #streams = 0
  #caller: Caller | undefined
  /** Stops waiting for the end of the caller's token. */
  #stopListening: (() => void) | undefined
  #isAuthenticating = false
  #isAwaitingDrain = false
  #window = Infinity
  #finishing: CodedError | undefined
  /** Why a call without a caller is refused, if the connection once had a token. */
  #refusal: unknown

  /** @param keep - moves the connection to the pool of long-lived ones, where it is not there yet */
  constructor(backend: Backend, link: Link, lobby: Lobby, keep?: () => boolean) {
    this.#backend = backend
    this.#link = link
    this.#lobby = lobby
    this.#keep = keep
    lobby.enter(link)
    link.socket.once('close', () => this.#onClose())
  }

  receive(text: string): void {
    const message = parseMessage(text)
    if (Array.isArray(message)) {
      const respond = collect(message.filter(({ id }) => id !== undefined).length, this.#send)
      for (const one of message) this.#accept(one, respond, Math.ceil(text.length / message.length))
    } else this.#accept(message, this.#send, text.length)
    this.#advance()
  }

  finish(reason: CodedError): void {
    this.#finishing = reason
    for (const call of this.#open.values()) if (call.isEndless) call.cancel(reason)
    this.#advance()
  }

  readonly #send: Respond = (text) => this.#link.send(text)

  #accept(request: Request | Refusal, deliver: Respond, bytes: number): void {
    const respond = request.id === undefined ? discard : deliver
    const id = request.id ?? null
    if ('error' in request) return respond(errorText(id, request.error))
    const { method, params } = request
    if (method === 'rpc.authenticate') return void this.#authenticate(id, params, respond)
    if (method === 'rpc.cancel') this.#cancel(params['id'])
    else if (method === 'rpc.ack') this.#open.get(params['id'] as Id)?.acknowledge(countOf(params['items']) ?? 1)
    else if (method !== 'rpc.ping') {
      this.#waitingBytes += bytes
      return void this.#waiting.push({ request, respond, bytes })
    }
    if (respond !== discard) respond(resultText(id, {}))
  }

  /** Starts the calls for which there is room, in the order of their arrival. */
  #advance(): void {
    const link = this.#link
    while (this.#waiting.length > 0 && !this.#isAuthenticating && this.#open.size - this.#streams < MAX_OPEN_CALLS) {
      if (link.isCongested) {
        if (!this.#isAwaitingDrain) void this.#advanceWhenDrained()
        break
      }
      const { request, respond, bytes } = this.#waiting.shift()!
      this.#waitingBytes -= bytes
      try {
        this.#start(request, respond)
      } catch (error) {
        respond(errorText(request.id ?? null, error))
      }
    }
    link.hold(this.#isAuthenticating || this.#waitingBytes > MAX_WAITING_BYTES)
    if (this.#finishing === undefined || this.#isAuthenticating || this.#waiting.length > 0) return
    if (this.#open.values().every((call) => call.isEndless))
      link.close(this.#finishing.code === 'E_CLIENT_GONE' ? undefined : this.#finishing)
  }

  async #advanceWhenDrained(): Promise<void> {
    this.#isAwaitingDrain = true
    await this.#link.drained()
    this.#isAwaitingDrain = false
    this.#advance()
  }

  #start(request: Request, respond: Respond): void {
    const [caller, backend, { id, params }] = [this.#caller, this.#backend, request]
    if (caller === undefined) throw this.#refusal ?? noToken()
    if (request.method === 'rpc.methods')
      return respond(resultText(id ?? null, describeMethods(backend.methods, caller, params['schemas'] === true)))
    const method = backend.methods.get(request.method)
    if (method === undefined)
      throw new CodedError('E_NO_ROUTE', `there is no method ${JSON.stringify(request.method)}`, {
        hint: 'rpc.methods lists all methods',
      })
    if (request.repeated !== undefined) throw repeatError(request.repeated)
    if (id !== undefined && this.#open.has(id)) throw new CodedError('E_RPC_REQUEST', 'an open call has the same id')
    if (isEndless(method.route, params) && (id === undefined || this.#finishing !== undefined))
      throw this.#finishing ?? new CodedError('E_RPC_REQUEST', 'a stream needs an id')
    const streams = method.kind === 'document' ? 0 : 1
    if (this.#streams + streams > MAX_OPEN_STREAMS)
      throw new CodedError('E_CONNECTION_LIMIT', `a connection may have at most ${MAX_OPEN_STREAMS} open streams`, {
        hint: 'cancel a stream, or open another connection',
      })
    const call = new RpcCall(backend, this.#link, { request, method, caller, respond, window: this.#window })
    const key = id === undefined ? call : id
    this.#open.set(key, call)
    this.#streams += streams
    backend.count('jsonrpc')
    void call.run().then(() => {
      this.#open.delete(key)
      this.#streams -= streams
      this.#advance()
    })
  }

  #cancel(id: unknown): void {
    if (id === undefined) return
    const reason = new CodedError('E_ABORTED', 'the client has cancelled the call')
    const at = this.#waiting.findIndex(({ request }) => request.id === id)
    if (at === -1) return this.#open.get(id as Id)?.cancel(reason)
    const { respond, bytes } = this.#waiting.splice(at, 1)[0]!
    this.#waitingBytes -= bytes
    respond(errorText(id as Id, reason))
  }

  /** A renewal that fails leaves the previous token in force. */
  async #authenticate(id: Id, { token, window }: Params, respond: Respond): Promise<void> {
    if (this.#isAuthenticating)
      return respond(errorText(id, new CodedError('E_RPC_REQUEST', 'another token is still being checked')))
    this.#isAuthenticating = true
    try {
      if (typeof token !== 'string') throw new CodedError('E_PARAMETER', 'token: give the token as a string')
      if (window !== undefined && countOf(window) === undefined)
        throw new CodedError('E_PARAMETER', 'window: give a whole number from 1 on')
      const caller = await this.#backend.api.authenticate(token)
      caller.ended?.throwIfAborted()
      if (this.#link.socket.destroyed) return
      if (this.#keep?.() === false) throw new CodedError('E_CONNECTION_LIMIT', 'the node has too many connections')
      this.#window = countOf(window) ?? this.#window
      this.#admit(caller)
      const expiresInMs = caller.expiresAtMs === undefined ? null : caller.expiresAtMs - this.#backend.now()
      respond(resultText(id, { name: caller.name, expiresInMs }))
    } catch (error) {
      respond(errorText(id, error))
      if (this.#caller === undefined) this.#link.close(new CodedError('E_UNAUTHORIZED', 'the token was not accepted'))
    } finally {
      this.#isAuthenticating = false
      this.#advance()
    }
  }

  #admit(caller: Caller): void {
    this.#stopListening?.()
    this.#caller = caller
    this.#stopListening = caller.ended && onSharedAbort(caller.ended, this.#onTokenEnded)
    this.#lobby.leave(this.#link)
    for (const call of this.#open.values()) call.renew(caller)
  }

  /** The streams end by themselves. The client then has as long to show a new token as at the start. */
  readonly #onTokenEnded = (): void => {
    this.#refusal = this.#caller?.ended?.reason
    this.#caller = undefined
    this.#lobby.enter(this.#link)
  }

  #onClose(): void {
    this.#stopListening?.()
    this.#waiting = []
    if (this.#open.size === 0) return
    const reason = new CodedError('E_CLIENT_GONE', 'the client has hung up')
    for (const call of this.#open.values()) call.cancel(reason)
  }
}

function discard(): void {}

/** Gathers the responses to a batch into one message. */
function collect(count: number, send: Respond): Respond {
  const texts: string[] = []
  return (text) => {
    if (texts.push(text) === count) send(`[${texts.join(',')}]`)
  }
}

function countOf(value: unknown): number | undefined {
  return Number.isSafeInteger(value) && (value as number) > 0 ? (value as number) : undefined
}

function noToken(): CodedError {
  return new CodedError('E_UNAUTHORIZED', 'the connection has no token', {
    hint: 'first call rpc.authenticate with { "token": … }',
  })
}
