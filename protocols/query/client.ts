import type { Libp2p, PeerId, Stream } from '@libp2p/interface'
import { kairos } from '../shared/advice.ts'
import { anySignal } from '../shared/any-signal.ts'
import { openEagerStream, sendRequest } from '../shared/eager-stream.ts'
import { asError, CodedError, messageOf } from '../shared/errors.ts'
import { isUnsupported } from '../shared/open-stream.ts'
import { frameCodec, requestCodec, type QueryFrame, type QueryRequest } from './codec.ts'
import { MAX_ROW_BYTES, MAX_ROWS, QUERY_PROTOCOL, QUERY_TIMEOUT_MS } from './constants.ts'

export interface QueryOptions {
  signal: AbortSignal
  /** For dialling, asking and reading all rows; default 30 000. */
  timeoutMs?: number
}

/**
 * Asks one peer. Leaving the loop early cancels the query at the peer.
 *
 * @throws {CodedError} E_PEER_UNREACHABLE, E_QUERY_UNSUPPORTED, E_QUERY_PROTOCOL, E_TIMEOUT,
 * E_ABORTED, E_FRAME_*, or the code with which the peer ended the answer
 */
export async function* query(
  libp2p: Libp2p,
  peer: PeerId,
  request: QueryRequest,
  options: QueryOptions,
): AsyncGenerator<unknown> {
  const timeoutMs = options.timeoutMs ?? QUERY_TIMEOUT_MS
  const deadline = AbortSignal.timeout(timeoutMs)
  const signal = anySignal([options.signal, deadline])
  const body = requestCodec.encode(request)
  let stream: Stream | undefined
  let isAccepted = false
  try {
    stream = await openEagerStream(libp2p, peer, QUERY_PROTOCOL, signal)
    const frames = await sendRequest(stream, body, { maxFrameBytes: MAX_ROW_BYTES, signal })
    isAccepted = true
    yield* rowsOf(frames)
  } catch (error) {
    stream?.abort(asError(error))
    if (options.signal.aborted) throw new CodedError('E_ABORTED', 'cancelled', { cause: error })
    if (deadline.aborted) throw new CodedError('E_TIMEOUT', `no full answer within ${timeoutMs} ms`, { cause: error })
    // The peer's own message says "this node", which would mislead whoever reads it here.
    if (error instanceof CodedError && error.code === 'E_QUERY_UNKNOWN')
      throw new CodedError(error.code, `the peer does not know the query "${request.what}" and may need an upgrade`, {
        hint: error.hint,
      })
    throw error instanceof CodedError ? error : failure(error, isAccepted)
  }
}

/** Reads to the end of the stream, which a peer closes after its last frame: leaving sooner would reset it. */
async function* rowsOf(frames: AsyncIterable<Uint8Array>): AsyncGenerator<unknown> {
  let rows = 0
  let last: QueryFrame | undefined
  for await (const bytes of frames) {
    if (last !== undefined) throw new CodedError('E_QUERY_PROTOCOL', 'the peer sent more after the end')
    const frame = frameCodec.decode(bytes)
    if (frame.type !== 'row') last = frame
    else if (++rows > MAX_ROWS) throw new CodedError('E_QUERY_TOO_LONG', `the peer sent more than ${MAX_ROWS} rows`)
    else yield frame.row
  }
  if (last?.type === 'error') throw new CodedError(last.code, last.message, { hint: last.hint })
  if (last?.type !== 'end') throw new CodedError('E_QUERY_PROTOCOL', 'the answer was interrupted')
  if (last.rows !== rows) throw new CodedError('E_QUERY_PROTOCOL', `${rows} rows arrived, but ${last.rows} were sent`)
}

function failure(cause: unknown, wasOpen: boolean): CodedError {
  if (isUnsupported(cause)) {
    return new CodedError('E_QUERY_UNSUPPORTED', 'the peer does not answer queries', { cause })
  }
  if (wasOpen) return new CodedError('E_QUERY_PROTOCOL', `the answer was interrupted: ${messageOf(cause)}`, { cause })
  return new CodedError('E_PEER_UNREACHABLE', `the peer cannot be reached: ${messageOf(cause)}`, {
    hint: `${kairos('peers')} shows which peers are connected`,
    cause,
  })
}
