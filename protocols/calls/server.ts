import type { Stream } from '@libp2p/interface'
import { concat } from 'uint8arrays/concat'
import { drained } from '../shared/drain.ts'
import { asError, CodedError } from '../shared/errors.ts'
import { failureOf } from '../shared/fields.ts'
import { readFrames, sendFrames } from '../shared/frames.ts'
import { cutParts, errorCodec, headCodec, MAX_FRAME_BYTES, PART_BYTES, TAG, type Head } from './wire.ts'

/** A caller that takes longer for one frame of its request is stalling. */
const REQUEST_FRAME_MS = 30_000
/** Small messages that are ready together are encrypted and written together, up to this size. */
const WRITE_BYTES = 32_768

/** A call whose head has been read. Its body has not. */
export interface Accepted {
  head: Head
  /** Says at this pace that the call is being worked on. */
  keepAlive(everyMs: number): void
  /** @throws {CodedError} E_FRAME_TOO_LARGE, E_FRAME_MALFORMED */
  readBody(maxBytes: number): Promise<Uint8Array>
  /** Sends one message of the answer, and waits while the caller is slower. */
  send(message: Uint8Array): Promise<void>
}

/** Serves the one call of a stream. The caller gets the error that `answer` throws. */
export async function receiveCall(
  stream: Stream,
  signal: AbortSignal,
  answer: (call: Accepted) => Promise<void>,
): Promise<void> {
  const frames = readFrames(stream, { maxFrameBytes: MAX_FRAME_BYTES, signal })
  async function readFrame(): Promise<Uint8Array | undefined> {
    const timer = setTimeout(() => stream.abort(new CodedError('E_TIMEOUT', 'the request stalled')), REQUEST_FRAME_MS)
    const { value } = await frames.next().finally(() => clearTimeout(timer))
    // The frames also end when the caller cancels, and a part of its request must not pass for the whole.
    signal.throwIfAborted()
    return value as Uint8Array | undefined
  }
  const writer = new Writer(stream)
  let alive: NodeJS.Timeout | undefined
  try {
    await answer({
      head: headCodec.decode((await readFrame()) ?? new Uint8Array()),
      keepAlive: (everyMs) => (alive = setInterval(() => stream.writableNeedsDrain || writer.add(TAG.alive), everyMs)),
      readBody: (maxBytes) => readBody(readFrame, maxBytes),
      async send(message) {
        for (const [at, part] of cutParts(message).entries()) {
          writer.add((at + 1) * PART_BYTES < message.length ? TAG.part : TAG.lastPart, part)
          await drained(stream, signal)
          signal.throwIfAborted()
        }
      },
    })
    writer.add(TAG.end)
  } catch (error) {
    writer.add(TAG.error, errorCodec.encode(failureOf(error)))
  } finally {
    clearInterval(alive)
  }
  writer.flush()
  // Closing has a time limit, which the rest of an answer on a limited line may exceed.
  await drained(stream, signal)
}

async function readBody(readFrame: () => Promise<Uint8Array | undefined>, maxBytes: number): Promise<Uint8Array> {
  const parts: Uint8Array[] = []
  for (let part = await readFrame(); part !== undefined; part = await readFrame()) {
    if (parts.length > 0 && parts.at(-1)!.length !== PART_BYTES)
      throw new CodedError('E_FRAME_MALFORMED', 'only the last part of a request may be short')
    if (parts.length * PART_BYTES + part.length > maxBytes)
      throw new CodedError('E_FRAME_TOO_LARGE', `the request is longer than ${maxBytes} bytes`)
    parts.push(part)
  }
  return concat(parts)
}

/** Collects the frames of one turn of the event loop. */
class Writer {
  readonly #stream: Stream
  #frames: Uint8Array[] = []
  #bytes = 0

  constructor(stream: Stream) {
    this.#stream = stream
  }

  add(tag: number, bytes: Uint8Array = new Uint8Array()): void {
    this.#bytes += bytes.length + 1
    if (this.#frames.push(concat([Uint8Array.of(tag), bytes])) === 1) process.nextTick(this.flush)
    if (this.#bytes >= WRITE_BYTES) this.flush()
  }

  readonly flush = (): void => {
    const frames = this.#frames
    ;[this.#frames, this.#bytes] = [[], 0]
    try {
      if (frames.length > 0 && this.#stream.status === 'open') sendFrames(this.#stream, frames)
    } catch (error) {
      // A data channel or a relay's circuit can refuse a write while the stream still counts as open.
      this.#stream.abort(asError(error))
    }
  }
}
