import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { errorOf } from '../../../../protocols/shared/fields.ts'
import type { RowOf } from '../../../base/http/route.ts'
import { MAX_BATCH_CHARS, MAX_CALL_CHARS, MAX_CALLS, type callAgents } from './peer-routes.ts'

/** With these the member has refused a whole batch, and has run none of its calls. */
const REFUSALS = ['E_PEER_UNREACHABLE', 'E_CELL_BUSY', 'E_MEMBER_OUTDATED', 'E_FORBIDDEN', 'E_NO_QUORUM']

type Send = (
  calls: string[],
  options: { signal: AbortSignal; onSend(): void },
) => AsyncIterable<RowOf<typeof callAgents>>

interface Pending {
  json: string
  signal: AbortSignal
  resolve(json: string): void
  reject(error: unknown): void
}

/** Sends calls to one member. The calls of one turn of the event loop share a stream. */
export class CallSender {
  readonly #send: Send
  readonly #queue: Pending[] = []

  constructor(send: Send) {
    this.#send = send
  }

  /** @throws {CodedError} the member's error; E_PEER_UNREACHABLE if nothing was sent; E_OUTCOME_UNKNOWN */
  call(json: string, signal: AbortSignal): Promise<string> {
    if (json.length > MAX_CALL_CHARS) return Promise.reject(new CodedError('E_FRAME_TOO_LARGE', 'the call is too long'))
    return new Promise((resolve, reject) => {
      if (this.#queue.push({ json, signal, resolve, reject }) > 1) return
      setImmediate(() => {
        while (this.#queue.length > 0) void this.#exchange(this.#take())
      })
    })
  }

  #take(): Pending[] {
    let chars = 0
    const end = this.#queue.findIndex(({ json }, at) => (chars += json.length) > MAX_BATCH_CHARS || at === MAX_CALLS)
    return this.#queue.splice(0, end < 0 ? MAX_CALLS : end)
  }

  async #exchange(batch: Pending[]): Promise<void> {
    const waiting = new Set(batch)
    const done = new AbortController()
    let isSent = false
    const failure = (cause: unknown): CodedError =>
      isSent
        ? new CodedError('E_OUTCOME_UNKNOWN', `the agent’s node did not answer: ${messageOf(cause)}`)
        : new CodedError('E_PEER_UNREACHABLE', `the agent’s node cannot be reached: ${messageOf(cause)}`)
    // A call that is cancelled before it is sent stops its whole batch. It fails below, when it is certain what was sent.
    const listeners = batch.map((pending) => () => {
      if (isSent && waiting.delete(pending)) pending.reject(failure(pending.signal.reason))
      if (!isSent || waiting.size === 0) done.abort()
    })
    for (const [at, { signal }] of batch.entries()) {
      if (signal.aborted) listeners[at]!()
      else signal.addEventListener('abort', listeners[at]!)
    }
    let error: unknown
    let rows = 0
    try {
      done.signal.throwIfAborted()
      const calls = batch.map(({ json }) => json)
      for await (const { at, result } of this.#send(calls, { signal: done.signal, onSend: () => (isSent = true) })) {
        const pending = batch[at]
        if (pending === undefined || ++rows > batch.length) break
        waiting.delete(pending)
        if (typeof result === 'string') pending.resolve(result)
        else pending.reject(errorOf(result))
      }
    } catch (cause) {
      error = REFUSALS.includes(codeOf(cause)) ? cause : failure(cause)
    }
    for (const [at, { signal }] of batch.entries()) signal.removeEventListener('abort', listeners[at]!)
    for (const { reject } of waiting) reject(error ?? failure('the answer has ended'))
  }
}
