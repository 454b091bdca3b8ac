import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import type { Caller } from '../../../base/http/caller.ts'
import { callMethod, type Backend, type Item, type Params } from './calls.ts'
import type { Link } from './link.ts'
import { isEndless, type Method } from '../../../base/http/methods.ts'
import { onSharedAbort } from '../../../base/http/shared-abort.ts'
import { errorText, resultText, type Id, type Request } from './rpc-messages.ts'

/** Delivers the response to a request, alone or as a part of a batch. */
export type Respond = (text: string) => void

export interface RpcCallInit {
  request: Request
  method: Method
  caller: Caller
  respond: Respond
  /** How many items may be sent without an acknowledgement. */
  window: number
}

const RENEWED = new CodedError('E_ABORTED', 'the stream continues with a new token')

/** One running JSON-RPC call. It responds exactly once. */
export class RpcCall {
  readonly id: Id | undefined
  readonly method: Method
  readonly #backend: Backend
  readonly #link: Link
  #params: Params
  #caller: Caller
  #respond: Respond | undefined
  #credit: number
  #attempt = new AbortController()
  #wake: (() => void) | undefined

  constructor(backend: Backend, link: Link, { request, method, caller, respond, window }: RpcCallInit) {
    this.id = request.id
    this.method = method
    this.#backend = backend
    this.#link = link
    this.#params = request.params
    this.#caller = caller
    this.#respond = respond
    this.#credit = window
  }

  get isEndless(): boolean {
    return isEndless(this.method.route, this.#params)
  }

  /** Resolves when the handler has finished, which may be later than a cancellation. It never rejects. */
  async run(): Promise<void> {
    for (;;) {
      const controller = this.#attempt
      try {
        const answer = await callMethod(this.#backend, this.method, this.#params, { caller: this.#caller, controller })
        if ('items' in answer) await this.#stream(answer.items, controller.signal)
        while (this.#link.isCongested) await this.#link.drained()
        return this.#finish(resultText(this.id ?? null, 'items' in answer ? { done: true } : answer.document))
      } catch (error) {
        const { signal } = controller
        if (signal.reason === RENEWED && this.#respond !== undefined) continue
        if (codeOf(error) === 'E_INTERNAL' && !signal.aborted)
          this.#backend.log.error('call failed', { method: this.method.name, error })
        return this.cancel(error)
      }
    }
  }

  cancel(reason: unknown): void {
    this.#finish(errorText(this.id ?? null, reason))
    this.#attempt.abort(reason)
    this.#wake?.()
  }

  acknowledge(items: number): void {
    this.#credit += items
    this.#wake?.()
  }

  /** Reopens an endless stream at its position, so that the new token is checked as for any other call. */
  renew(caller: Caller): void {
    const { route, isWrite } = this.method
    if (!this.isEndless || this.#caller.ended === undefined || (isWrite && route.live?.resume === undefined)) return
    const previous = this.#attempt
    this.#caller = caller
    this.#attempt = new AbortController()
    previous.abort(RENEWED)
    this.#wake?.()
  }

  async #stream(items: AsyncIterable<Item>, signal: AbortSignal): Promise<void> {
    const { ended } = this.#caller
    const onEnded = (): void => {
      if (!signal.aborted) this.cancel(ended!.reason)
    }
    const stopListening = ended && onSharedAbort(ended, onEnded)
    if (ended?.aborted) onEnded()
    try {
      for await (const item of items) {
        while (!signal.aborted && (this.#credit <= 0 || this.#link.isCongested)) await this.#room()
        // The stream throws at its next step.
        if (signal.aborted || this.id === undefined) continue
        this.#credit--
        if ('resume' in item) this.#params = { ...this.#params, ...item.resume }
        this.#link.send(JSON.stringify({ jsonrpc: '2.0', method: 'rpc.item', params: { id: this.id, ...item } }))
      }
    } finally {
      stopListening?.()
    }
  }

  #room(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve
      if (this.#link.isCongested) void this.#link.drained().then(resolve)
    })
  }

  #finish(text: string): void {
    const respond = this.#respond
    this.#respond = undefined
    respond?.(text)
  }
}
