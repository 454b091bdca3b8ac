import type { Stream } from '@libp2p/interface'
import { anySignal } from './any-signal.ts'
import type { Codec } from './codec.ts'
import { CodedError } from './errors.ts'
import { readFrames } from './frames.ts'

export interface RequestOptions {
  /** A peer that takes longer to send one small frame is stalling. */
  timeoutMs: number
  /** The error code for a stream with no request, or with a second one. */
  faultCode: string
  signal: AbortSignal
}

/**
 * Reads a caller's single request frame. The caller must then close its end.
 *
 * @throws {CodedError} `faultCode`, E_FRAME_*; E_STREAM_CLOSED where the requester left; E_ABORTED when it takes too long,
 * and the stream is reset
 */
export async function readRequest<T>(stream: Stream, codec: Codec<T>, options: RequestOptions): Promise<T> {
  const { request, ended } = await readEagerRequest(stream, codec, options)
  await ended
  return request
}

/**
 * As `readRequest`, for a caller that closes its end only a round trip later (eager-stream.ts).
 *
 * @returns at once with the request; `ended` rejects as `readRequest` does for what follows it
 */
export async function readEagerRequest<T>(
  stream: Stream,
  codec: Codec<T>,
  { timeoutMs, faultCode, signal }: RequestOptions,
): Promise<{ request: T; ended: Promise<void> }> {
  const deadline = anySignal([signal, AbortSignal.timeout(timeoutMs)])
  const frames = readFrames(stream, { maxFrameBytes: codec.maxBytes, signal: deadline })
  // Frames are read with `next`, because leaving a loop would reset the stream before a refusal could be sent.
  const first = await frames.next()
  if (first.done === true) throw unasked(stream, faultCode)
  const request = codec.decode(first.value)
  const ended = frames.next().then(({ done }) => {
    if (done !== true) throw new CodedError(faultCode, 'the peer sent a second request on one stream')
  })
  // The caller may fail before it waits for this.
  ended.catch(() => undefined)
  return { request, ended }
}

/** The error for a stream that ended without a request. It is the peer's fault only if the peer just closed its end. */
export function unasked(stream: Stream, faultCode: string): CodedError {
  return stream.status === 'open'
    ? new CodedError(faultCode, 'no request')
    : new CodedError('E_STREAM_CLOSED', 'the requesting peer has closed the stream')
}
