import type { Libp2p, PeerId, Stream } from '@libp2p/interface'
import { z } from 'zod'
import { ask } from './ask.ts'
import { defineCodec, type Codec } from './codec.ts'
import { CodedError } from './errors.ts'
import { bytes, errorOf, failed, failureOf } from './fields.ts'
import { writeFrame } from './frames.ts'
import { readRequest } from './read-request.ts'
import { serve } from './serve.ts'
import { WorkCount } from './work-count.ts'

export const PART_BYTES = 262_144
const MAX_STREAMS_PER_PEER = 32
const SILENCE_MS = 30_000
const ANSWER_TIMEOUT_MS = 600_000

const part = z.strictObject({ type: z.literal('part'), bytes: bytes(1, PART_BYTES) })
const end = z.strictObject({ type: z.literal('end') })
export const callFrameCodec = defineCodec(
  'call frame',
  PART_BYTES + 1024,
  z.discriminatedUnion('type', [part, end, failed]),
)

/** A protocol of calls: one request, and an answer of any length in `part` frames that an `end` frame follows. */
export interface Protocol<Request> {
  id: string
  requests: Codec<Request>
  /** The error code for an exchange that is interrupted. */
  brokenCode: string
}

/**
 * Sends one request and returns the bytes of its answer, which may be empty.
 *
 * @throws {CodedError} the peer's error, E_PEER_UNREACHABLE, `brokenCode`, E_TIMEOUT, E_ABORTED
 */
export async function callPeer<Request>(
  open: (signal: AbortSignal) => Promise<Stream>,
  { requests, brokenCode }: Protocol<Request>,
  request: Request,
  { signal, maxBytes }: { signal: AbortSignal; maxBytes: number },
): Promise<Uint8Array> {
  const limits = { maxFrameBytes: callFrameCodec.maxBytes, silenceMs: SILENCE_MS, timeoutMs: ANSWER_TIMEOUT_MS }
  const parts: Uint8Array[] = []
  let length = 0
  for await (const encoded of ask(open, requests.encode(request), { ...limits, signal, brokenCode })) {
    const frame = callFrameCodec.decode(encoded)
    if (frame.type === 'error') throw errorOf(frame)
    if (frame.type === 'end') return Buffer.concat(parts)
    length += frame.bytes.length
    // Only the last part may be short, so the number of parts is bounded too.
    if (length > maxBytes || parts.length * PART_BYTES > maxBytes)
      throw new CodedError(brokenCode, 'the answer of the peer is too long')
    parts.push(frame.bytes)
  }
  throw new CodedError(brokenCode, 'the answer of the peer was interrupted')
}

/** Registers a protocol of calls. The caller removes it with `libp2p.unhandle`. */
export async function serveCalls<Request>(
  libp2p: Libp2p,
  { id, requests, brokenCode }: Protocol<Request>,
  answer: (request: Request, peer: PeerId, signal: AbortSignal) => Promise<Uint8Array | undefined>,
  stopped: AbortSignal,
): Promise<void> {
  const work = new WorkCount(MAX_STREAMS_PER_PEER, 512)
  async function exchange(stream: Stream, peer: PeerId, signal: AbortSignal): Promise<void> {
    const request = await readRequest(stream, requests, { timeoutMs: SILENCE_MS, faultCode: brokenCode, signal })
    const send = (frame: Parameters<typeof callFrameCodec.encode>[0]) =>
      writeFrame(stream, callFrameCodec.encode(frame), signal)
    try {
      for (const { bytes } of partsOf((await answer(request, peer, signal)) ?? new Uint8Array()))
        await send({ type: 'part', bytes })
      await send({ type: 'end' })
    } catch (error) {
      signal.throwIfAborted()
      await send(failureOf(error))
    }
  }
  await serve(libp2p, id, {
    maxStreams: MAX_STREAMS_PER_PEER,
    timeoutMs: ANSWER_TIMEOUT_MS,
    stopped,
    async respond(stream, peer, signal) {
      const done = await work.run(peer.toString(), () => exchange(stream, peer, signal))
      if (done === undefined) throw new CodedError(brokenCode, 'too many requests at once')
    },
  })
}

/** Cuts a message into the parts that fit a frame. */
export function* partsOf(message: Uint8Array): Iterable<{ type: 'part'; bytes: Uint8Array; isLast: boolean }> {
  for (let at = 0; at < message.length; at += PART_BYTES)
    yield { type: 'part', bytes: message.subarray(at, at + PART_BYTES), isLast: at + PART_BYTES >= message.length }
}
