import type { IncomingMessage, ServerResponse } from 'node:http'
import { afterSending } from '../host/block-buffers.ts'
import { inParts, LARGE_ANSWER_BYTES } from './unread-answers.ts'

/** How long a client may keep sending after a refusal, so that it has time to read the error. */
const LINGER_MS = 500

type Chunk = string | Uint8Array

/** An HTTP response, ready to be sent. */
export class Reply {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly body: Chunk | AsyncIterable<Chunk> | undefined

  constructor(status: number, headers: Reply['headers'], body?: Reply['body']) {
    this.status = status
    this.headers = headers
    this.body = body
  }

  get isStream(): boolean {
    return typeof this.body === 'object' && Symbol.asyncIterator in this.body
  }
}

/** Sends a reply with backpressure. Resolves when all of it is written or the client has disconnected. */
export async function send({ status, headers, body }: Reply, outgoing: ServerResponse): Promise<void> {
  if (!outgoing.req.readableEnded) outgoing.once('finish', () => discardRest(outgoing.req))
  if (body === undefined) outgoing.writeHead(status, headers).end()
  else if (typeof body === 'string' || body instanceof Uint8Array) {
    const length = Buffer.byteLength(body)
    outgoing.writeHead(status, { 'content-length': length, ...headers })
    if (length < LARGE_ANSWER_BYTES) outgoing.end(body)
    else await sendStream(inParts(typeof body === 'string' ? Buffer.from(body) : body, outgoing), outgoing)
  } else await sendStream(body, outgoing.writeHead(status, headers))
}

async function sendStream(chunks: AsyncIterable<Chunk>, outgoing: ServerResponse): Promise<void> {
  if (outgoing.req.method === 'HEAD') outgoing.end()
  // The headers leave together with the first chunk if that is ready in time.
  else setImmediate(() => outgoing.destroyed || outgoing.writableEnded || outgoing.flushHeaders())
  // The loop also runs for HEAD, because a generator that never started does not release its resources.
  for await (const chunk of chunks) {
    // Waiting before the write lets the source produce the next chunk while this one is being sent.
    if (outgoing.writableNeedDrain) await drainedOrClosed(outgoing)
    if (outgoing.destroyed || outgoing.writableEnded) return
    outgoing.write(chunk, afterSending(chunk))
  }
  outgoing.end()
}

function drainedOrClosed(outgoing: ServerResponse): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      outgoing.off('drain', done).off('close', done)
      resolve()
    }
    outgoing.on('drain', done).on('close', done)
  })
}

/** Discards the rest of a request, and disconnects a client that is still sending after `LINGER_MS`. */
function discardRest(incoming: IncomingMessage): void {
  const { socket } = incoming.resume()
  if (!incoming.complete) setTimeout(() => incoming.complete || socket?.destroySoon(), LINGER_MS).unref()
}
