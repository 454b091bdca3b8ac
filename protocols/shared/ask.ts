import type { Stream } from '@libp2p/interface'
import { kairos } from './advice.ts'
import { anySignal } from './any-signal.ts'
import type { Codec } from './codec.ts'
import { CodedError, messageOf } from './errors.ts'
import { readFrames, writeFrame } from './frames.ts'

export interface AskOptions {
  signal: AbortSignal
  maxFrameBytes: number
  /** The time limit for dialling, asking and the whole answer; unlimited by default. */
  timeoutMs?: number
  /** The longest wait for the next frame, including the dial. Time spent in a slow local reader does not count. */
  silenceMs?: number
  /** The error code for an answer that is interrupted. */
  brokenCode: string
}

/**
 * Asks with one frame on a stream of its own. Leaving the loop early cancels the question at the peer.
 *
 * @returns the frames of the answer
 * @throws {CodedError} E_PEER_UNREACHABLE, `brokenCode`, E_TIMEOUT, E_ABORTED, E_FRAME_*
 */
export async function* ask(
  open: (signal: AbortSignal) => Promise<Stream>,
  request: Uint8Array,
  options: AskOptions,
): AsyncGenerator<Uint8Array> {
  const deadline = new RequestDeadline(options)
  const { signal } = deadline
  let stream: Stream | undefined
  try {
    deadline.wait()
    stream = await open(signal)
    // Listens before it asks, so that no answer is missed.
    const frames = readFrames(stream, { maxFrameBytes: options.maxFrameBytes, signal })
    let next = frames.next()
    next.catch(() => {})
    await writeFrame(stream, request, signal)
    await stream.close({ signal })
    for (let frame = await next; frame.done !== true; frame = await next) {
      deadline.rest()
      yield frame.value
      deadline.wait()
      next = frames.next()
    }
  } catch (error) {
    throw deadline.failure(error, stream === undefined ? undefined : options.brokenCode)
  } finally {
    deadline.rest()
    if (stream?.status === 'open')
      stream.abort(new CodedError('E_STREAM_ABANDONED', 'the requesting peer needs no more data'))
  }
}

/** Asks as `ask` does, for an answer of one frame. */
export async function askOne<T>(
  open: (signal: AbortSignal) => Promise<Stream>,
  request: Uint8Array,
  answers: Codec<T>,
  options: Omit<AskOptions, 'maxFrameBytes'>,
): Promise<T> {
  for await (const frame of ask(open, request, { ...options, maxFrameBytes: answers.maxBytes }))
    return answers.decode(frame)
  throw new CodedError(options.brokenCode, 'the peer closed the stream without an answer')
}

/** Enforces the time limits of one request. */
class RequestDeadline {
  readonly signal: AbortSignal
  readonly #options: AskOptions
  readonly #late = new AbortController()
  readonly #deadline: AbortSignal | undefined
  #timer: NodeJS.Timeout | undefined

  constructor(options: AskOptions) {
    this.#options = options
    this.#deadline = options.timeoutMs === undefined ? undefined : AbortSignal.timeout(options.timeoutMs)
    const late = this.#deadline === undefined ? [this.#late.signal] : [this.#late.signal, this.#deadline]
    this.signal = anySignal([options.signal, ...late])
  }

  wait(): void {
    const { silenceMs } = this.#options
    if (silenceMs !== undefined) this.#timer = setTimeout(() => this.#late.abort(), silenceMs)
  }

  rest(): void {
    clearTimeout(this.#timer)
  }

  failure(cause: unknown, brokenCode: string | undefined): CodedError {
    const { signal, timeoutMs, silenceMs } = this.#options
    if (signal.aborted) return new CodedError('E_ABORTED', 'cancelled', { cause })
    if (this.#deadline?.aborted === true)
      return new CodedError('E_TIMEOUT', `no full answer within ${timeoutMs} ms`, { cause })
    if (this.#late.signal.aborted) return new CodedError('E_TIMEOUT', `nothing came for ${silenceMs} ms`, { cause })
    if (cause instanceof CodedError) return cause
    if (brokenCode !== undefined)
      return new CodedError(brokenCode, `the answer was interrupted: ${messageOf(cause)}`, { cause })
    return new CodedError('E_PEER_UNREACHABLE', `the peer cannot be reached: ${messageOf(cause)}`, {
      hint: `${kairos('peers')} shows which peers are connected`,
      cause,
    })
  }
}
