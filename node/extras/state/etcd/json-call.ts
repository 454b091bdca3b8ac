import { once } from 'node:events'
import { STATUS_CODES, type IncomingHttpHeaders } from 'node:http'
import type { Socket } from 'node:net'
import { PassThrough } from 'node:stream'
import { readUpTo } from '../../../../protocols/shared/read-bytes.ts'
import { json, text } from '../../../base/http/answer.ts'
import { Reply } from '../../../base/http/reply.ts'
import { JSON_TYPE } from '../../../base/http/route.ts'
import type { Call as HttpCall } from '../../../base/http/serve.ts'
import { TIMEOUT_MS, type Call } from './call.ts'
import { fromJson, jsonPieces, parseObjects, toJson } from './json.ts'
import { METHODS, type MethodName } from './messages.ts'
import type { Message } from './protobuf.ts'
import { CODES, etcdError, GrpcError } from './status.ts'

/** gRPC's prefix of a message. */
const PREFIX_BYTES = 5
/** A body may be this much larger than its message, for base64 and the names of fields. */
const JSON_GROWTH = 2
const STREAM_HEADERS = { ...text('', JSON_TYPE).headers, 'x-accel-buffering': 'no' }

type Status = keyof typeof CODES
const HTTP_STATUS: Readonly<Record<Status, number>> = {
  OK: 200,
  Canceled: 499,
  InvalidArgument: 400,
  DeadlineExceeded: 504,
  NotFound: 404,
  PermissionDenied: 403,
  ResourceExhausted: 429,
  FailedPrecondition: 400,
  OutOfRange: 400,
  Unimplemented: 501,
  Internal: 500,
  Unavailable: 503,
  Unauthenticated: 401,
}

/** etcd 3.6 has dropped the field `error`, which older clients read. */
export function errorReply({ status, message }: GrpcError): Reply {
  return json({ error: message, code: CODES[status], message }, HTTP_STATUS[status])
}

/**
 * One call through the JSON gateway. It translates to and from protobuf, so the methods and their limits are those of
 * gRPC. A stream has all its requests in the body, and answers with one line for each message.
 */
export class JsonCall implements Call {
  readonly headers: IncomingHttpHeaders
  readonly socket: Socket
  readonly #method: { request: Message<object>; response: Message<object> }
  readonly #http: HttpCall<unknown>
  readonly #onEnd: (status: Status) => void
  readonly #reply = Promise.withResolvers<Reply>()
  readonly #ended = new AbortController()
  #lines: PassThrough | undefined
  #drained: Promise<unknown> | undefined

  constructor(name: MethodName, http: HttpCall<unknown>, onEnd: (status: Status) => void) {
    const { headers, socket } = http.outgoing!.req
    this.headers = { ...headers, hasleader: headers['grpc-metadata-hasleader'] }
    this.socket = socket
    this.#method = METHODS[name]
    this.#http = http
    this.#onEnd = onEnd
  }

  get reply(): Promise<Reply> {
    return this.#reply.promise
  }

  get isEnded(): boolean {
    return this.signal.aborted
  }

  get signal(): AbortSignal {
    return this.#ended.signal
  }

  async request(maxBytes: number): Promise<Uint8Array> {
    const [body = {}, other] = await this.#readBody(maxBytes)
    if (other !== undefined) throw new GrpcError('InvalidArgument', 'kairos: this method takes exactly one message')
    return this.#encode(body, maxBytes)
  }

  async *requests(maxBytes: number): AsyncGenerator<Uint8Array> {
    const messages = (await this.#readBody(maxBytes)).map((body) => this.#encode(body, maxBytes))
    const { signal: gone } = this.#http
    const onGone = (): void =>
      this.end(this.socket.destroyed ? new GrpcError('Canceled', 'context canceled') : etcdError('E_STOPPING'))
    if (gone.aborted) onGone()
    if (this.isEnded) return
    gone.addEventListener('abort', onGone, { signal: this.signal })
    this.socket.setKeepAlive(true, 30_000)
    this.#lines = new PassThrough()
    this.#reply.resolve(new Reply(200, STREAM_HEADERS, this.#lines))
    for (const message of messages) if (!this.isEnded) yield message
  }

  answer(frame: Uint8Array): void {
    this.#reply.resolve(json(this.#decode(frame)))
    this.end()
  }

  async answerInPieces(message: Message<object>, value: object): Promise<void> {
    // The listing keeps a state on disk, so the server cuts off a client that stops reading.
    this.socket.setTimeout(TIMEOUT_MS)
    this.#reply.resolve(new Reply(200, STREAM_HEADERS, jsonPieces(message, value)))
    this.end()
  }

  async send(frames: () => Iterable<Uint8Array>): Promise<void> {
    const lines = this.#lines!
    while (!this.isEnded && lines.writableNeedDrain) await this.#drain(lines)
    if (this.isEnded) return
    for (const frame of frames()) lines.write(`${JSON.stringify({ result: this.#decode(frame) })}\n`)
  }

  end(error?: GrpcError): void {
    if (this.isEnded) return
    this.#ended.abort()
    this.#onEnd(error?.status ?? 'OK')
    if (error !== undefined) this.#reply.resolve(errorReply(error))
    if (this.#lines?.destroyed === false) this.#lines.end(error && errorLine(error))
  }

  #drain(lines: PassThrough): Promise<unknown> {
    // The stream fails when the client has gone, which may be reported to the call a moment later.
    this.#drained ??= once(lines, 'drain', { signal: this.signal })
      .catch(() => this.end(new GrpcError('Canceled', 'context canceled')))
      .finally(() => (this.#drained = undefined))
    return this.#drained
  }

  async #readBody(maxBytes: number): Promise<unknown[]> {
    const bytes = await readUpTo(this.#http.upload(), JSON_GROWTH * maxBytes).catch(() => {
      throw new GrpcError('Canceled', 'kairos: the request is incomplete')
    })
    if (bytes.length > JSON_GROWTH * maxBytes) throw etcdError('E_KV_TOO_LARGE')
    return parseObjects(bytes.toString())
  }

  #encode(body: unknown, maxBytes: number): Uint8Array {
    const { request } = this.#method
    const message = request.frame(fromJson(request, body)).subarray(PREFIX_BYTES)
    if (message.length > maxBytes) throw etcdError('E_KV_TOO_LARGE')
    return message
  }

  #decode(frame: Uint8Array): object {
    const { response } = this.#method
    return toJson(response, response.decode(frame.subarray(PREFIX_BYTES), Infinity))
  }
}

/** It has the fields of etcd 3.6 and those of earlier versions. */
function errorLine({ status, message }: GrpcError): string {
  const [code, http] = [CODES[status], HTTP_STATUS[status]]
  const error = { code, message, grpc_code: code, http_code: http, http_status: STATUS_CODES[http] }
  return `${JSON.stringify({ error })}\n`
}
