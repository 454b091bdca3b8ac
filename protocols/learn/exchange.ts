import type { Libp2p, PeerId, Stream } from '@libp2p/interface'
import { z } from 'zod'
import { ask } from '../shared/ask.ts'
import { closing } from '../shared/closing.ts'
import { defineCodec, type Codec } from '../shared/codec.ts'
import { CodedError } from '../shared/errors.ts'
import { bytes, failed, failureOf } from '../shared/fields.ts'
import { writeFrame } from '../shared/frames.ts'
import { readRequest } from '../shared/read-request.ts'
import { WorkCount } from '../shared/work-count.ts'

const PART_BYTES = 262_144
const MAX_STREAMS_PER_PEER = 32
const SILENCE_MS = 30_000
const ANSWER_TIMEOUT_MS = 600_000
const BROKEN = 'E_LEARN_BROKEN'

const part = z.strictObject({ type: z.literal('part'), bytes: bytes(1, PART_BYTES) })
const end = z.strictObject({ type: z.literal('end') })
export const frameCodec = defineCodec(
  'learn frame',
  PART_BYTES + 1024,
  z.discriminatedUnion('type', [part, end, failed]),
)

export interface Protocol<Request> {
  id: string
  requests: Codec<Request>
}

/**
 * Sends one request and returns the bytes of its answer, which may be empty.
 *
 * @throws {CodedError} the peer's error, E_PEER_UNREACHABLE, E_LEARN_BROKEN, E_TIMEOUT, E_ABORTED
 */
export async function callPeer(
  open: (signal: AbortSignal) => Promise<Stream>,
  request: Uint8Array,
  { signal, maxBytes }: { signal: AbortSignal; maxBytes: number },
): Promise<Uint8Array> {
  const limits = { maxFrameBytes: frameCodec.maxBytes, silenceMs: SILENCE_MS, timeoutMs: ANSWER_TIMEOUT_MS }
  const parts: Uint8Array[] = []
  let length = 0
  for await (const encoded of ask(open, request, { ...limits, signal, brokenCode: BROKEN })) {
    const frame = frameCodec.decode(encoded)
    if (frame.type === 'error') throw new CodedError(frame.code, frame.message, { hint: frame.hint })
    if (frame.type === 'end') return Buffer.concat(parts)
    length += frame.bytes.length
    // Only the last part may be short, so the number of parts is bounded too.
    if (length > maxBytes || parts.length * PART_BYTES > maxBytes)
      throw new CodedError(BROKEN, 'the answer of the peer is too long')
    parts.push(frame.bytes)
  }
  throw new CodedError(BROKEN, 'the answer of the peer broke off')
}

export type Answerer<Request> = (request: Request, peer: PeerId, signal: AbortSignal) => Promise<Uint8Array | undefined>

/** Registers a protocol. The caller removes it with `libp2p.unhandle`. */
export async function serveCalls<Request>(
  libp2p: Libp2p,
  protocol: Protocol<Request>,
  answer: Answerer<Request>,
  stopped: AbortSignal,
): Promise<void> {
  const work = new WorkCount(MAX_STREAMS_PER_PEER, 512)

  async function respond(stream: Stream, peer: PeerId, signal: AbortSignal): Promise<void> {
    const request = await readRequest(stream, protocol.requests, { timeoutMs: SILENCE_MS, faultCode: BROKEN, signal })
    const send = (frame: Parameters<typeof frameCodec.encode>[0]) =>
      writeFrame(stream, frameCodec.encode(frame), signal)
    try {
      const body = (await answer(request, peer, signal)) ?? new Uint8Array()
      for (let at = 0; at < body.length; at += PART_BYTES)
        await send({ type: 'part', bytes: body.subarray(at, at + PART_BYTES) })
      await send({ type: 'end' })
    } catch (error) {
      signal.throwIfAborted()
      await send(failureOf(error))
    }
    await stream.close({ signal })
  }

  async function onStream(stream: Stream, peer: PeerId): Promise<void> {
    const signal = AbortSignal.any([closing(stream), stopped, AbortSignal.timeout(ANSWER_TIMEOUT_MS)])
    try {
      const done = await work.run(peer.toString(), () => respond(stream, peer, signal))
      if (done === undefined) throw new CodedError(BROKEN, 'too many requests at once')
    } catch (error) {
      stream.abort(error instanceof Error ? error : new Error(String(error)))
    }
  }

  await libp2p.handle(protocol.id, (stream, { remotePeer }) => onStream(stream, remotePeer), {
    maxInboundStreams: MAX_STREAMS_PER_PEER,
    maxOutboundStreams: MAX_STREAMS_PER_PEER,
    runOnLimitedConnection: true,
  })
}
