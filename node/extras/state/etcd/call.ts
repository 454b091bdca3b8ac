import { once } from 'node:events'
import { constants, type IncomingHttpHeaders, type OutgoingHttpHeaders, type ServerHttp2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import { countBuffers } from '../../../base/host/heap.ts'
import { FrameReader } from './frames.ts'
import type { Message } from './protobuf.ts'
import { CODES, etcdError, GrpcError } from './status.ts'

const RESPONSE = { ':status': 200, 'content-type': 'application/grpc' }
/** A request must arrive within this time, and a large answer must not stall for longer. */
export const TIMEOUT_MS = 30_000
/** After a failure, the client has this long to read the status. */
const LINGER_MS = 1000
const MAX_STATUS_CHARS = 1000
/** Smaller messages are bounded by the number of streams, so they pass even when the budget is used up. */
const SMALL_BYTES = 16_384
/** What an answer that is sent in pieces counts as. */
const PIECES_BYTES = 8_388_608

/** Counts the bytes of unanswered requests and unread answers. */
export class Budget {
  readonly #maxBytes: number
  readonly #parent: Budget | undefined
  #bytes = 0

  constructor(maxBytes: number, parent?: Budget) {
    this.#maxBytes = maxBytes
    this.#parent = parent
  }

  get isUsedUp(): boolean {
    return this.#bytes > this.#maxBytes || this.#parent?.isUsedUp === true
  }

  add(bytes: number): void {
    this.#bytes += bytes
    this.#parent?.add(bytes)
  }
}

/** A call as its method sees it. It comes by gRPC or through the JSON gateway. */
export type Call = Pick<GrpcCall, keyof GrpcCall>

/** One gRPC call on an HTTP/2 stream. */
export class GrpcCall {
  /** The connection, which may have a client certificate. */
  readonly socket: Socket
  readonly headers: IncomingHttpHeaders
  readonly #stream: ServerHttp2Stream
  readonly #budget: Budget
  readonly #onEnd: (status: keyof typeof CODES) => void
  #heldBytes = 0
  #isEnded = false
  #trailers: OutgoingHttpHeaders = {}
  #ended: AbortController | undefined
  #drained: PromiseWithResolvers<void> | undefined

  constructor(
    { socket, stream }: { socket: Socket; stream: ServerHttp2Stream },
    headers: IncomingHttpHeaders,
    budget: Budget,
    onEnd: (status: keyof typeof CODES) => void,
  ) {
    this.socket = socket
    this.headers = headers
    this.#stream = stream
    this.#budget = budget
    this.#onEnd = onEnd
    stream.on('error', () => undefined)
    stream.on('close', () => {
      this.#finish('Canceled')
      this.#hold(0)
    })
  }

  get isEnded(): boolean {
    return this.#isEnded || this.#isClosed
  }

  /** Aborts when the call has ended for any reason. */
  get signal(): AbortSignal {
    this.#ended ??= new AbortController()
    if (this.#isEnded) this.#ended.abort()
    return this.#ended.signal
  }

  /** Reads the only message of a unary call. */
  request(maxBytes: number): Promise<Uint8Array> {
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>()
    const [stream, frames] = [this.#stream, new FrameReader(maxBytes)]
    const timer = setTimeout(
      () => fail(new GrpcError('DeadlineExceeded', 'kairos: the request is incomplete')),
      TIMEOUT_MS,
    )
    let message: Uint8Array | undefined
    const stop = (): void => {
      clearTimeout(timer)
      stream.off('data', onData).off('end', onEnd).off('close', onEnd)
    }
    const fail = (error: unknown): void => {
      stop()
      reject(error)
    }
    const onData = (chunk: Buffer): void => {
      try {
        const messages = frames.read(chunk)
        if (message !== undefined || messages.length > 1) throw notOneMessage()
        message = messages[0]
        this.#holdRequest(this.#heldBytes + chunk.length)
      } catch (error) {
        fail(error)
      }
    }
    const onEnd = (): void => {
      if (message === undefined || frames.pendingBytes > 0 || this.#isEnded) return fail(notOneMessage())
      stop()
      resolve(message)
    }
    if (this.#isEnded) onEnd()
    else stream.on('data', onData).on('end', onEnd).on('close', onEnd)
    return promise
  }

  /** Reads the messages of a streaming call. HTTP/2's flow control stops the client while the loop's body waits. */
  async *requests(maxBytes: number): AsyncGenerator<Uint8Array> {
    const frames = new FrameReader(maxBytes)
    if (this.#isEnded) return
    this.#respond()
    for await (const chunk of this.#stream.iterator({ destroyOnReturn: false })) {
      for (const message of frames.read(chunk as Buffer)) {
        if (this.#isEnded) return
        yield message
      }
    }
    if (frames.pendingBytes > 0) throw new GrpcError('InvalidArgument', 'kairos: the last message is incomplete')
  }

  /** Sends the only message of a unary call, and ends the call. */
  answer(frame: Uint8Array): void {
    if (this.isEnded) return
    if (frame.length > SMALL_BYTES) {
      if (this.#budget.isUsedUp) throw tooManyUnread()
      this.#stream.setTimeout(TIMEOUT_MS, () => this.#stream.close(constants.NGHTTP2_CANCEL))
    }
    this.#hold(frame.length)
    this.#respond()
    this.#stream.write(frame)
    this.end()
  }

  /** Like `answer`, for a message with long lists. Each piece is read when the client has taken the one before. */
  async answerInPieces(message: Message<object>, value: object): Promise<void> {
    if (this.isEnded) return
    if (this.#budget.isUsedUp) throw tooManyUnread()
    const stream = this.#stream
    this.#hold(PIECES_BYTES)
    for await (const piece of message.pieces(value, this.signal)) {
      if (this.isEnded) return
      if (!stream.headersSent) {
        stream.setTimeout(TIMEOUT_MS, () => stream.destroy(new Error('the client does not read')))
        this.#respond()
      }
      countBuffers(piece.length)
      if (!stream.write(piece)) await once(stream, 'drain', { signal: this.signal })
    }
    this.end()
  }

  /**
   * Waits until the client has room, and then sends the frames one after the other. They are encoded only then, so a
   * client that does not read holds one message however many senders wait.
   */
  async send(frames: () => Iterable<Uint8Array>): Promise<void> {
    while (!this.#isEnded && this.#stream.writableNeedDrain) await this.#drain()
    if (this.isEnded) return
    for (const frame of frames()) this.#stream.write(frame)
    if (!this.#stream.writableNeedDrain) return
    // The client resumes a stream that is unavailable, so it loses nothing.
    if (this.#budget.isUsedUp) {
      this.end(new GrpcError('Unavailable', 'kairos: too many answers are unread'))
      return
    }
    this.#hold(this.#stream.writableLength)
    void this.#drain()
  }

  /** Sends the status. Later calls do nothing. */
  end(error?: GrpcError): void {
    if (!this.#finish(error?.status ?? 'OK') || this.#isClosed) return
    const stream = this.#stream
    this.#trailers = { 'grpc-status': CODES[error?.status ?? 'OK'] }
    if (error !== undefined) this.#trailers['grpc-message'] = percentEncoded(error.message)
    if (stream.headersSent) stream.end()
    else stream.respond({ ...RESPONSE, ...this.#trailers }, { endStream: true })
    if (error === undefined) return
    const timer = setTimeout(() => stream.destroy(), LINGER_MS)
    stream.resume().once('close', () => clearTimeout(timer))
  }

  get #isClosed(): boolean {
    return this.#stream.destroyed || this.#stream.closed
  }

  #respond(): void {
    if (this.#isClosed) return
    this.#stream.respond(RESPONSE, { waitForTrailers: true })
    this.#stream.once('wantTrailers', () => this.#isClosed || this.#stream.sendTrailers(this.#trailers))
  }

  #drain(): Promise<void> {
    if (this.#drained !== undefined) return this.#drained.promise
    const drained = (this.#drained = Promise.withResolvers<void>())
    this.#stream.once('drain', () => {
      this.#drained = undefined
      this.#hold(0)
      drained.resolve()
    })
    return drained.promise
  }

  /** @returns false if the call had ended before */
  #finish(status: keyof typeof CODES): boolean {
    if (this.#isEnded) return false
    this.#isEnded = true
    this.#ended?.abort()
    this.#drained?.resolve()
    this.#onEnd(status)
    return true
  }

  #holdRequest(bytes: number): void {
    this.#hold(bytes)
    if (bytes > SMALL_BYTES && this.#budget.isUsedUp) throw etcdError('E_CELL_BUSY')
  }

  #hold(bytes: number): void {
    this.#budget.add(bytes - this.#heldBytes)
    this.#heldBytes = bytes
  }
}

function tooManyUnread(): GrpcError {
  const text = 'kairos: too many answers are unread, so this one was dropped; its changes, if any, were applied'
  return new GrpcError('ResourceExhausted', text)
}

function notOneMessage(): GrpcError {
  return new GrpcError('InvalidArgument', 'kairos: this method takes exactly one message')
}

function percentEncoded(text: string): string {
  return text
    .slice(0, MAX_STATUS_CHARS)
    .toWellFormed()
    .replace(/[^ -$&-~]+/g, encodeURIComponent)
}
