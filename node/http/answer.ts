import { errorBody, kindOf } from '../host/errors.ts'
import { dataHead, endFrame, FRAMES_HEADER } from './frames.ts'
import { withSignsOfLife } from './keep-alive.ts'
import { Reply } from './reply.ts'
import { JSON_TYPE, NDJSON_TYPE } from './route.ts'
import type { Call } from './serve.ts'

const SECURITY_HEADERS = {
  'cache-control': 'no-store',
  'x-content-type-options': 'nosniff',
  'content-security-policy': "default-src 'none'; frame-ancestors 'none'",
}
const DOCUMENT_HEADERS = headers(JSON_TYPE)
/** Without this, nginx holds a stream back until its buffer is full. */
const UNBUFFERED = { 'x-accel-buffering': 'no' }
/** Trailer with the error document of an answer of bytes that ends early. */
export const ERROR_TRAILER = 'kairos-error'

export function json(value: unknown, status = 200): Reply {
  return new Reply(status, DOCUMENT_HEADERS, `${JSON.stringify(value)}\n`)
}

export function text(body: string, type: string, status = 200): Reply {
  return new Reply(status, headers(type), body)
}

/** The error's document with its status; see `node/host/errors.ts`. */
export function failure(error: unknown, extra: Record<string, string> = {}): Reply {
  const { status } = kindOf(error)
  const challenge = status === 401 ? { 'www-authenticate': 'Bearer realm="kairos"' } : {}
  const body = `${JSON.stringify(errorBody(error))}\n`
  return new Reply(status, { ...DOCUMENT_HEADERS, ...challenge, ...extra }, body)
}

type Answered = Pick<Call, 'header' | 'outgoing' | 'answered' | 'brokenOff'>

/**
 * Bytes as they come. An error before the first chunk becomes an error document with its status; a
 * later one the last frame for a client that asked for frames, a trailer for a client that reads trailers (`TE: trailers`, RFC 9110 §6.5.1), and for
 * any other a cut connection, so that nobody takes a part for the whole.
 */
export async function bytes(call: Answered, chunks: AsyncIterable<Uint8Array>, type: string): Promise<Reply> {
  const source = await started(chunks)
  if (wantsFrames(call)) return new Reply(200, { ...headers(type), [FRAMES_HEADER]: '1' }, inFrames(source, call))
  if (!/\btrailers\b/i.test(call.header('te') ?? '')) return new Reply(200, headers(type), endingInCut(source, call))
  // Trailers exist in the chunked coding only.
  const chunked = { ...headers(type), 'transfer-encoding': 'chunked', trailer: ERROR_TRAILER }
  return new Reply(200, chunked, endingInTrailer(source, call))
}

/**
 * One JSON document per line. An error before the first row becomes an error document with its
 * status; a later one is the last line, an object with `error` as its only key.
 *
 * @param options.live - answer at once, without waiting for a first row
 */
export async function ndjson(
  call: Answered,
  rows: AsyncIterable<unknown>,
  options: { live?: boolean } = {},
): Promise<Reply> {
  const source = options.live === true ? rows : await started(rows)
  const lines = linesEndingInError(source, call)
  const plain = { ...headers(NDJSON_TYPE), ...UNBUFFERED }
  if (!wantsFrames(call)) return new Reply(200, plain, lines)
  // Only the streams that wait for news pay for a timer with each row.
  const items = options.live === true ? withSignsOfLife(lines) : lines
  return new Reply(200, { ...plain, [FRAMES_HEADER]: '1' }, inFrames(items, call))
}

/** Server-sent events, already formatted. */
export function eventStream(call: Answered, events: AsyncIterable<string>): Reply {
  return new Reply(200, { ...headers('text/event-stream'), ...UNBUFFERED }, endingInCut(events, call))
}

function headers(type: string): Record<string, string> {
  return { ...SECURITY_HEADERS, 'content-type': type }
}

/** Waits for the first item, so that an early error can still choose the status. */
async function started<T>(source: AsyncIterable<T>): Promise<AsyncIterable<T>> {
  const iterator = source[Symbol.asyncIterator]()
  const first = await iterator.next()
  return (async function* () {
    try {
      for (let item = first; item.done !== true; item = await iterator.next()) yield item.value
    } finally {
      await iterator.return?.()
    }
  })()
}

async function* linesEndingInError(
  rows: AsyncIterable<unknown>,
  { answered, brokenOff }: Answered,
): AsyncIterable<string> {
  try {
    for await (const row of rows) {
      answered(row)
      yield `${JSON.stringify(row)}\n`
    }
  } catch (error) {
    brokenOff(error)
    yield `${JSON.stringify(errorBody(error))}\n`
  }
}

async function* endingInTrailer<T>(items: AsyncIterable<T>, { outgoing, brokenOff }: Answered): AsyncIterable<T> {
  try {
    yield* items
  } catch (error) {
    brokenOff(error)
    outgoing.addTrailers({ [ERROR_TRAILER]: asciiJson(errorBody(error)) })
  }
}

async function* endingInCut<T>(items: AsyncIterable<T>, { outgoing, brokenOff }: Answered): AsyncIterable<T> {
  try {
    yield* items
  } catch (error) {
    brokenOff(error)
    cut(outgoing)
  }
}

/** In HTTP/1.0 an orderly close ends the body, so only a reset tells the client, usually a proxy, that it was cut. */
function cut(outgoing: Answered['outgoing']): void {
  const { socket, req } = outgoing
  // Node cannot reset a connection with TLS. There the missing end of the TLS session shows the cut.
  if (req.httpVersion === '1.0' && socket !== null && !socket.destroyed && !('encrypted' in socket))
    socket.resetAndDestroy()
  outgoing.destroy()
}

function wantsFrames(call: Answered): boolean {
  return call.header(FRAMES_HEADER) === '1'
}

/** @param items - undefined stands for a sign of life */
async function* inFrames(
  items: AsyncIterable<Uint8Array | string | undefined>,
  { brokenOff }: Answered,
): AsyncIterable<Uint8Array | string> {
  try {
    for await (const item of items) {
      yield dataHead(Buffer.byteLength(item ?? ''))
      if (item !== undefined) yield item
    }
    yield endFrame()
  } catch (error) {
    brokenOff(error)
    yield endFrame(JSON.stringify(errorBody(error)))
  }
}

/** A header field is ASCII without control characters (RFC 9110 §5.5). */
function asciiJson(value: unknown): string {
  return JSON.stringify(value).replace(/[^\x20-\x7e]/g, (character) => {
    return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
  })
}
