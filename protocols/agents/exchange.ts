import type { Libp2p, PeerId, Stream } from '@libp2p/interface'
import { z } from 'zod'
import { ask } from '../shared/ask.ts'
import { defineCodec } from '../shared/codec.ts'
import { CodedError, messageOf } from '../shared/errors.ts'
import { errorOf, failed, failureOf } from '../shared/fields.ts'
import { writeFrame } from '../shared/frames.ts'
import { readRequest } from '../shared/read-request.ts'
import { serve } from '../shared/serve.ts'

export const AGENTS_PROTOCOL = '/kairos/agents/1.0.0'
const MAX_CALLS = 64
const MAX_CALL_CHARS = 147_456
/** Only a question to an agent may be longer. */
const SHORT_CALL_CHARS = 16_384
const MAX_FRAME_BYTES = 4_194_304
const MAX_STREAMS = 512
const REQUEST_TIMEOUT_MS = 10_000
/** Longer than any call may take. */
const STREAM_TIMEOUT_MS = 660_000

const request = z.strictObject({ calls: z.array(z.string().max(MAX_CALL_CHARS)).min(1).max(MAX_CALLS) })
const answer = z.strictObject({
  at: z
    .int()
    .min(0)
    .max(MAX_CALLS - 1),
  result: z.union([z.string(), failed]),
})
const requestCodec = defineCodec('agents request', MAX_FRAME_BYTES, request)
const answerCodec = defineCodec('agents answer', MAX_FRAME_BYTES, answer)
export const agentsCodecs = [requestCodec, answerCodec] as const

interface Pending {
  json: string
  signal: AbortSignal
  resolve(json: string): void
  reject(error: unknown): void
}

/** Sends calls to one peer. The calls of one turn of the event loop share a stream. */
export class CallSender {
  readonly #open: (signal: AbortSignal) => Promise<Stream>
  readonly #queue: Pending[] = []

  constructor(open: (signal: AbortSignal) => Promise<Stream>) {
    this.#open = open
  }

  /**
   * @param mayBeLong - the caller has checked that the peer accepts a call of this length
   * @throws {CodedError} the peer's error; E_PEER_UNREACHABLE if nothing was sent; E_OUTCOME_UNKNOWN
   */
  call(json: string, signal: AbortSignal, mayBeLong = false): Promise<string> {
    if (json.length > (mayBeLong ? MAX_CALL_CHARS : SHORT_CALL_CHARS))
      return Promise.reject(new CodedError('E_FRAME_TOO_LARGE', 'the call is too long'))
    return new Promise((resolve, reject) => {
      if (this.#queue.push({ json, signal, resolve, reject }) > 1) return
      setImmediate(() => {
        while (this.#queue.length > 0) void this.#send(this.#take())
      })
    })
  }

  /** Takes as many calls as fit into a frame. */
  #take(): Pending[] {
    let chars = 0
    const end = this.#queue.findIndex(
      ({ json }, at) => (chars += json.length) > MAX_CALLS * SHORT_CALL_CHARS || at === MAX_CALLS,
    )
    return this.#queue.splice(0, end < 0 ? MAX_CALLS : end)
  }

  async #send(batch: Pending[]): Promise<void> {
    const waiting = new Set(batch)
    const done = new AbortController()
    let isSent = false
    const fail = (pending: Pending, cause: unknown): void => {
      const [code, what] = isSent
        ? ['E_OUTCOME_UNKNOWN', 'did not answer']
        : ['E_PEER_UNREACHABLE', 'cannot be reached']
      if (waiting.delete(pending)) pending.reject(new CodedError(code, `the agent’s node ${what}: ${messageOf(cause)}`))
      if (waiting.size === 0) done.abort()
    }
    const listeners = batch.map((pending) => () => fail(pending, pending.signal.reason))
    for (const [at, { signal }] of batch.entries()) {
      if (signal.aborted) listeners[at]!()
      else signal.addEventListener('abort', listeners[at]!)
    }
    const open = async (signal: AbortSignal): Promise<Stream> => {
      const stream = await this.#open(signal)
      isSent = waiting.size === batch.length
      if (isSent) return stream
      // A call that was reported as not sent must never be sent, so the others are refused too.
      stream.abort(new Error('a call was cancelled'))
      throw new Error('a call was cancelled')
    }
    const bytes = requestCodec.encode({ calls: batch.map(({ json }) => json) })
    const options = { signal: done.signal, maxFrameBytes: MAX_FRAME_BYTES, brokenCode: 'E_OUTCOME_UNKNOWN' }
    let cause: unknown = 'the stream ended'
    try {
      for await (const frame of ask(open, bytes, { ...options, timeoutMs: STREAM_TIMEOUT_MS })) {
        const { at, result } = answerCodec.decode(frame)
        const pending = batch[at]
        if (pending === undefined || !waiting.delete(pending)) continue
        if (typeof result === 'string') pending.resolve(result)
        else pending.reject(errorOf(result))
      }
    } catch (error) {
      cause = error
    }
    for (const [at, pending] of batch.entries()) {
      pending.signal.removeEventListener('abort', listeners[at]!)
      if (waiting.has(pending)) fail(pending, cause)
    }
  }
}

interface ServeInit {
  libp2p: Libp2p
  isMember(peer: PeerId): boolean
  answer(json: string, peer: PeerId): Promise<string>
}

/** Registers the protocol. The caller removes it with `libp2p.unhandle`. */
export async function serveAgents(init: ServeInit): Promise<void> {
  await serve(init.libp2p, AGENTS_PROTOCOL, {
    maxStreams: MAX_STREAMS,
    async respond(stream, peer, signal) {
      if (!init.isMember(peer)) throw new CodedError('E_FORBIDDEN', 'only the members of a cell may call its agents')
      const options = { timeoutMs: REQUEST_TIMEOUT_MS, faultCode: 'E_OUTCOME_UNKNOWN', signal }
      const { calls } = await readRequest(stream, requestCodec, options)
      await Promise.all(
        calls.map(async (json, at) => {
          const result = await init.answer(json, peer).catch(failureOf)
          await writeFrame(stream, answerCodec.encode({ at, result }), signal)
        }),
      )
    },
  })
}
