import type { IncomingMessage, ServerResponse } from 'node:http'

/** How long a client may still send after its answer, so that it can read why it was refused. */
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

/** Resolves when all is handed to the connection, or the client has gone. A stream is read no faster than the client reads. */
export async function send({ status, headers, body }: Reply, outgoing: ServerResponse): Promise<void> {
  if (!outgoing.req.readableEnded) outgoing.once('finish', () => discardRest(outgoing.req))
  if (body === undefined) outgoing.writeHead(status, headers).end()
  else if (typeof body === 'string' || body instanceof Uint8Array)
    outgoing.writeHead(status, { 'content-length': Buffer.byteLength(body), ...headers }).end(body)
  else await sendStream(body, outgoing.writeHead(status, headers))
}

async function sendStream(chunks: AsyncIterable<Chunk>, outgoing: ServerResponse): Promise<void> {
  if (outgoing.req.method === 'HEAD') outgoing.end()
  // With the first chunk, where that is there.
  else setImmediate(() => outgoing.destroyed || outgoing.writableEnded || outgoing.flushHeaders())
  // Also for HEAD: a generator that was never started closes nothing.
  for await (const chunk of chunks) {
    // Not after the write: the next chunk is made while this one leaves.
    if (outgoing.writableNeedDrain) await drainedOrClosed(outgoing)
    if (outgoing.destroyed || outgoing.writableEnded) return
    outgoing.write(chunk)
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

/** Reads on for a moment, then hangs up on a client that still sends. */
function discardRest(incoming: IncomingMessage): void {
  const { socket } = incoming.resume()
  if (!incoming.complete) setTimeout(() => incoming.complete || socket?.destroySoon(), LINGER_MS).unref()
}
