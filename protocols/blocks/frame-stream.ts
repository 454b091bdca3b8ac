import type { Stream } from '@libp2p/interface'
import { encode as varint } from 'uint8-varint'
import { Uint8ArrayList } from 'uint8arraylist'
import { anySignal } from '../shared/any-signal.ts'
import { drained } from '../shared/drain.ts'
import { CodedError } from '../shared/errors.ts'
import { refusalOf } from '../shared/fields.ts'
import { answerCodec } from './codec.ts'
import { PUSH_WINDOW_BYTES, REFUSAL_LINGER_MS, STALL_MS } from './constants.ts'

/** Hands one frame to the stream. @returns false when the peer is slower than we are */
export function sendFrame(stream: Stream, parts: readonly Uint8Array[]): boolean {
  const length = parts.reduce((sum, part) => sum + part.byteLength, 0)
  return stream.send(new Uint8ArrayList(varint(length), ...parts))
}

/**
 * Sends one frame and waits until it has left our memory.
 *
 * @throws {CodedError} E_BLOCKS_STALLED when the peer takes nothing for `stallMs`, E_STREAM_CLOSED, E_ABORTED
 */
export async function writeFrame(
  stream: Stream,
  parts: readonly Uint8Array[],
  signal: AbortSignal,
  stallMs = STALL_MS,
): Promise<void> {
  if (sendFrame(stream, parts)) return
  for (;;) {
    const [stalled, unsentBytes] = [AbortSignal.timeout(stallMs), stream.writeBufferLength]
    try {
      return await drained(stream, anySignal([signal, stalled]))
    } catch (error) {
      if (!stalled.aborted) throw error
      // A limit on uploads, shared by several peers, can make one frame take longer.
      if (stream.writeBufferLength < unsentBytes) continue
      throw new CodedError('E_BLOCKS_STALLED', `the peer has not read any data for ${stallMs / 1000} s`)
    }
  }
}

/** Sends the reason, stops reading, and waits briefly for the other side to close. */
export async function refuse(stream: Stream, error: unknown): Promise<void> {
  const closed = new Promise<void>((resolve) => {
    stream.addEventListener('close', () => resolve())
    setTimeout(resolve, REFUSAL_LINGER_MS)
  })
  sendFrame(stream, answerCodec.encode(refusalOf(error)))
  await stream.closeRead()
  await stream.close({ signal: AbortSignal.timeout(REFUSAL_LINGER_MS) })
  await closed
}

/** The bytes that may be pushed on a stream and not yet acknowledged. The protocol of the stream may allow more. */
export function pushWindowOf(stream: Stream & { pushWindowBytes?: number | undefined }): number {
  return stream.pushWindowBytes ?? PUSH_WINDOW_BYTES
}
