import { on } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { hintOf, kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { readUpTo } from '../../../protocols/shared/read-bytes.ts'
import type { ErrorBody } from '../host/errors.ts'
import { FrameReader, FRAMES_HEADER } from '../http/frames.ts'
import { LineSplitter } from '../text/lines.ts'

/** @throws {CodedError} E_NOT_A_NODE, E_NODE_UNREACHABLE */
export async function documentOf<T>(response: IncomingMessage): Promise<T> {
  return parsed(await textOf(response))
}

/** The error that an answer with a status of 300 or more stands for. It may come from a proxy. */
export async function refusalOf(response: IncomingMessage): Promise<CodedError> {
  const { statusCode = 500, headers } = response
  const own = errorIn(await textOf(response))
  if (own !== undefined) return own
  if (statusCode < 400)
    return new CodedError(
      'E_NOT_A_NODE',
      `the API answered ${statusCode} and points to ${headers.location ?? 'nowhere'}`,
      {
        hint: 'give the final address with --api, because the token is not sent after a redirect',
      },
    )
  if (statusCode === 413)
    return new CodedError('E_BODY_TOO_LARGE', 'a proxy in front of the node refuses a request of this size', {
      hint: 'raise its limit; in nginx that is client_max_body_size',
    })
  if (statusCode === 502 || statusCode === 504)
    return new CodedError('E_NODE_UNREACHABLE', `the proxy gets no answer from the node (${statusCode})`, {
      hint: 'check that the node is running and that the proxy’s timeout is long enough',
    })
  return new CodedError('E_NOT_A_NODE', `the API answered ${statusCode} without a document`, { hint: CHECK_API })
}

/**
 * @param onUsed - gets each piece of the answer when the caller asks for what follows it
 * @throws {CodedError} the error that the node ends an answer with; E_NODE_UNREACHABLE if the answer was cut
 */
export async function* bytesOf(
  response: IncomingMessage,
  onUsed?: (piece: Uint8Array) => void,
): AsyncIterable<Uint8Array> {
  // Only a stream comes in frames.
  const frames = response.headers[FRAMES_HEADER] === undefined ? undefined : new FrameReader()
  try {
    for await (const piece of piecesOf(response)) {
      if (frames === undefined) yield piece
      else for (const data of frames.read(piece)) yield data
      onUsed?.(piece)
    }
  } catch (cause) {
    throw cutShort(cause)
  }
  if (frames !== undefined && frames.end !== '') throw errorIn(frames.end ?? '') ?? cutShort(undefined)
}

/** The iterator of a stream would copy all waiting pieces into one. */
async function* piecesOf(response: IncomingMessage): AsyncIterable<Uint8Array> {
  try {
    if (!response.destroyed)
      for await (const [piece] of on(response, 'data', { close: ['end', 'close'], highWaterMark: 4 })) yield piece
    if (!response.readableEnded) throw response.errored ?? new Error('connection closed')
  } finally {
    response.destroy()
  }
}

/** @throws {CodedError} as `bytesOf`; and the error that a stream may end with, a line with `error` as its only key */
export async function* rowsOf<T>(response: IncomingMessage): AsyncIterable<T> {
  const splitter = new LineSplitter()
  for await (const piece of bytesOf(response)) {
    for (const line of splitter.take(piece)) {
      const row = parsed<T | ErrorBody>(line.toString())
      if (isLastError(row)) throw reviveError(row)
      yield row
    }
  }
  if (splitter.heldBytes > 0) throw cutShort(undefined)
}

const CHECK_API = 'check --api: another program may be listening there'

function parsed<T>(text: string): T {
  try {
    return JSON.parse(text) as T
  } catch {
    throw new CodedError('E_NOT_A_NODE', 'the answer of the API is not JSON', { hint: CHECK_API })
  }
}

async function textOf(response: IncomingMessage): Promise<string> {
  return (await readUpTo(bytesOf(response))).toString()
}

/** @returns the error that a document of the API tells of */
function errorIn(text: string): CodedError | undefined {
  try {
    const body = JSON.parse(text) as ErrorBody
    return typeof body.error.code === 'string' ? reviveError(body) : undefined
  } catch {
    return undefined
  }
}

function reviveError({ error }: ErrorBody): CodedError {
  return new CodedError(error.code, error.message, { hint: hintOf(error), details: error.details })
}

function isLastError(row: unknown): row is ErrorBody {
  return row !== null && typeof row === 'object' && 'error' in row && Object.keys(row).length === 1
}

function cutShort(cause: unknown): CodedError {
  const why = cause === undefined ? 'connection closed' : messageOf(cause)
  return new CodedError('E_NODE_UNREACHABLE', `the node’s answer was interrupted (${why})`, {
    hint: `see its log for details: ${kairos('log tail')}`,
    cause,
  })
}
