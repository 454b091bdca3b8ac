import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import type { Caller } from './caller.ts'
import { Exchange } from './dispatcher.ts'
import { mediaTypeOf } from './media-type.ts'
import { Reply } from './reply.ts'
import { checkContentType } from './request.ts'
import { whileAllowed } from './rights.ts'
import { BYTES_TYPE, JSON_TYPE, NDJSON_TYPE, type Route } from './route.ts'
import { contentOf, type Call, type Content, type TypedBytes } from './serve.ts'

export interface CallOptions extends Pick<Call, 'isForSending'> {
  caller: Caller
  /** Cancels the call. */
  signal?: AbortSignal
  /** An alternative to `signal` that is read only if the handler needs it, because creating a signal takes microseconds. */
  controller?: { readonly signal: AbortSignal }
  /** The body, for a route that takes an upload. */
  upload?: TypedBytes
}

/** A call within the process. Errors are thrown, also from the middle of a stream. */
export class LocalCall extends Exchange<Content> implements Call {
  readonly outgoing = undefined
  readonly #input: unknown
  readonly #options: CallOptions
  readonly #stopping: AbortSignal
  #abandoned: AbortController | undefined
  #signal: AbortSignal | undefined
  #onEnd: ((outcome: string) => void) | undefined

  constructor(route: Route, input: unknown, options: CallOptions, stopping: AbortSignal) {
    super(route, options.caller)
    this.#input = input
    this.#options = options
    this.#stopping = stopping
  }

  get signal(): AbortSignal {
    this.#abandoned ??= new AbortController()
    const { controller, signal = controller?.signal } = this.#options
    const sources = [this.#abandoned.signal, this.#stopping, signal, this.caller.ended]
    return (this.#signal ??= anySignal(sources.filter((source) => source !== undefined)))
  }

  get isForSending(): boolean | undefined {
    return this.#options.isForSending
  }

  readonly header = (name: string): string | undefined =>
    name === 'content-type' ? this.#options.upload?.type : undefined

  readonly upload = (): AsyncIterable<Uint8Array> => this.#options.upload?.chunks ?? bytesOf(undefined)

  /** The error reaches the caller through the stream. */
  readonly brokenOff = (): void => undefined

  readInput(): unknown {
    const { route } = this
    this.#stopping.throwIfAborted()
    this.#options.signal?.throwIfAborted()
    if (route.answers.upgrade !== undefined)
      throw new CodedError('E_METHOD', `${route.path} upgrades a connection, so it can be called only over HTTP`)
    if (!route.accepts.includes(JSON_TYPE)) checkContentType(route, this.header('content-type'))
    return this.#input
  }

  respond(answer: unknown): Content {
    const content = answer instanceof Reply ? decode(answer) : contentOf(this.route, this, answer)
    if ('document' in content) return content
    if ('rows' in content) return { rows: this.#observed(content.rows) }
    return { type: content.type, chunks: this.#observed(content.chunks) }
  }

  onOutcome(content: Content, record: (outcome: string) => void): void {
    if ('document' in content || this.route.method === 'GET') return record('ok')
    const { signal } = this
    const onAbort = (): void => this.#onEnd?.('E_CLIENT_GONE')
    this.#onEnd = (outcome) => {
      this.#onEnd = undefined
      signal.removeEventListener('abort', onAbort)
      record(outcome)
    }
    if (signal.aborted) onAbort()
    else signal.addEventListener('abort', onAbort)
  }

  /** This is not a generator, because `return` must also interrupt a source that is waiting for its next item. */
  #observed<T>(source: AsyncIterable<T>): AsyncIterable<T> {
    const iterator = whileAllowed(this, source)[Symbol.asyncIterator]()
    const next = async (): Promise<IteratorResult<T>> => {
      try {
        const step = await iterator.next()
        if (step.done === true) this.#onEnd?.('ok')
        else this.answered(step.value)
        return step
      } catch (error) {
        this.#onEnd?.(codeOf(error))
        throw error
      }
    }
    const abandon = async (): Promise<IteratorResult<T>> => {
      this.#abandoned?.abort(new CodedError('E_CLIENT_GONE', 'the caller has stopped reading'))
      await iterator.return?.()
      return { done: true, value: undefined }
    }
    return { [Symbol.asyncIterator]: () => ({ next, return: abandon }) }
  }
}

/** Recovers the content of a handler that built its own HTTP response. The status and other headers are dropped. */
function decode({ headers, body }: Reply): Content {
  const type = headers['content-type'] ?? BYTES_TYPE
  if (mediaTypeOf(type) === JSON_TYPE && typeof body === 'string') return { document: JSON.parse(body) }
  return type === NDJSON_TYPE ? { rows: rowsOf(body as AsyncIterable<string>) } : { type, chunks: bytesOf(body) }
}

/** `ndjson` yields one line at a time. */
async function* rowsOf(lines: AsyncIterable<string>): AsyncIterable<unknown> {
  for await (const line of lines) yield JSON.parse(line)
}

async function* bytesOf(body: Reply['body']): AsyncIterable<Uint8Array> {
  const chunks = typeof body === 'string' || body instanceof Uint8Array ? [body] : (body ?? [])
  for await (const chunk of chunks) yield typeof chunk === 'string' ? Buffer.from(chunk) : chunk
}
