import type { Stream } from '@libp2p/interface'
import { concat } from 'uint8arrays/concat'
import { drained } from '../shared/drain.ts'
import { asError, CodedError } from '../shared/errors.ts'
import { errorOf } from '../shared/fields.ts'
import { readFrames, sendFrames, writeFrame } from '../shared/frames.ts'
import { cutParts, errorCodec, headCodec, MAX_FRAME_BYTES, PART_BYTES, TAG, type Head } from './wire.ts'

interface CallLimits {
  signal: AbortSignal
  /** The size of one message of the answer. */
  maxAnswerBytes: number
  /** The longest time without a single byte. Time spent in a slow local reader does not count. */
  silenceMs: number
  /** The longest time for one part of the answer, also if the peer says that it is alive. */
  waitMs: number
  /** Words a failure of the stream, as opposed to an error that the peer has sent. */
  broken(cause: unknown): Error
}

/** Sends one call on a new stream, and yields the messages of its answer. Leaving the loop cancels the call at the peer. */
export async function* sendCall(
  stream: Stream,
  head: Head,
  body: Uint8Array,
  limits: CallLimits,
): AsyncGenerator<Uint8Array> {
  let failure: CodedError | undefined
  try {
    const messages = readAnswer(stream, limits)
    const first = messages.next()
    // The peer may refuse the call without reading its body, so the answer is read meanwhile.
    writeRequest(stream, head, body).catch((error: unknown) => stream.abort(asError(error)))
    let step = await first
    for (; step.done !== true; step = await messages.next()) yield step.value
    failure = step.value
  } catch (cause) {
    throw limits.signal.aborted ? new CodedError('E_ABORTED', 'cancelled', { cause }) : limits.broken(cause)
  } finally {
    if (stream.status === 'open') stream.abort(new CodedError('E_STREAM_ABANDONED', 'the caller needs no more data'))
  }
  if (failure !== undefined) throw failure
}

async function writeRequest(stream: Stream, head: Head, body: Uint8Array): Promise<void> {
  const [first, ...rest] = cutParts(body)
  if (!sendFrames(stream, [headCodec.encode(head), first!])) await drained(stream)
  for (const part of rest) await writeFrame(stream, part)
  await stream.close()
}

/** @returns the error that the peer has sent, if there is one */
async function* readAnswer(stream: Stream, limits: CallLimits): AsyncGenerator<Uint8Array, CodedError | undefined> {
  const frames = readFrames(stream, { maxFrameBytes: MAX_FRAME_BYTES, signal: limits.signal })
  const parts: Uint8Array[] = []
  let dueAt = performance.now() + limits.waitMs
  for (;;) {
    const frame = await unlessSilent(stream, frames.next(), limits, dueAt)
    if (frame.done === true) throw new CodedError('E_STREAM_CLOSED', 'the answer was interrupted')
    const [tag, bytes] = [frame.value[0], frame.value.subarray(1)]
    if (tag === TAG.error) return errorOf(errorCodec.decode(bytes))
    if (tag === TAG.end) {
      // Waiting for the peer to close the stream saves a reset.
      await unlessSilent(stream, frames.next(), limits, dueAt).catch(() => undefined)
      return undefined
    }
    if (tag === TAG.alive) continue
    if (tag !== TAG.lastPart && (tag !== TAG.part || bytes.length !== PART_BYTES))
      throw new CodedError('E_FRAME_MALFORMED', 'the answer has an unknown frame')
    if (parts.length * PART_BYTES + bytes.length > limits.maxAnswerBytes)
      throw new CodedError('E_FRAME_TOO_LARGE', `the answer is longer than ${limits.maxAnswerBytes} bytes`)
    parts.push(bytes)
    if (tag === TAG.lastPart) yield parts.length === 1 ? parts.pop()! : concat(parts.splice(0))
    dueAt = performance.now() + limits.waitMs
  }
}

/** Any byte counts as a sign of life, so a frame may take as long as a limited line needs. */
async function unlessSilent<T>(
  stream: Stream,
  next: Promise<T>,
  { silenceMs, waitMs }: CallLimits,
  dueAt: number,
): Promise<T> {
  let heardAt = performance.now()
  const hear = (): void => void (heardAt = performance.now())
  const silent = Promise.withResolvers<never>()
  const look = (): void => {
    const now = performance.now()
    const leftMs = Math.min(heardAt + silenceMs, dueAt) - now
    const what = now < dueAt ? `nothing came for ${silenceMs / 1000} s` : `no answer came for ${waitMs / 1000} s`
    if (leftMs > 0) timer = setTimeout(look, leftMs)
    else silent.reject(new CodedError('E_TIMEOUT', what))
  }
  let timer = setTimeout(look, Math.min(silenceMs, Math.max(0, dueAt - heardAt)))
  stream.addEventListener('message', hear)
  try {
    return await Promise.race([next, silent.promise])
  } finally {
    clearTimeout(timer)
    stream.removeEventListener('message', hear)
  }
}
