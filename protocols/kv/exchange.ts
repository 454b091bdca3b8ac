import type { Libp2p, PeerId, Stream } from '@libp2p/interface'
import { z } from 'zod'
import { ask } from '../shared/ask.ts'
import { closing } from '../shared/closing.ts'
import { defineCodec } from '../shared/codec.ts'
import { CodedError } from '../shared/errors.ts'
import { bytes, failed, failureOf } from '../shared/fields.ts'
import { writeFrame } from '../shared/frames.ts'
import { readRequest } from '../shared/read-request.ts'
import { WorkCount } from '../shared/work-count.ts'

export const KV_PROTOCOL = '/kairos/kv/1.0.0'
const MAX_BODY_BYTES = 1_638_400
const MAX_FOREIGN_REQUEST_BYTES = 2048
const PART_BYTES = 262_144
const MAX_STREAMS = 256
const REQUEST_TIMEOUT_MS = 15_000
/** A watch reports its progress every five seconds, and a command ends within ten. */
const SILENCE_MS = 30_000

const request = z.strictObject({ body: bytes(1, MAX_BODY_BYTES), subject: z.string().min(1).max(256).exactOptional() })
export type KvRequest = z.infer<typeof request>
const part = z.strictObject({ type: z.literal('part'), bytes: bytes(0, PART_BYTES), isLast: z.boolean() })

const requestCodec = defineCodec('kv request', MAX_BODY_BYTES + 1024, request)
const answerCodec = defineCodec('kv answer', PART_BYTES + 1024, z.discriminatedUnion('type', [part, failed]))
export const kvCodecs = [requestCodec, answerCodec] as const

/**
 * Sends one request and yields the messages of its answer.
 *
 * @throws {CodedError} the peer's error; E_PEER_UNREACHABLE if nothing was sent; E_KV_BROKEN, E_TIMEOUT, E_ABORTED
 */
export async function* askKeys(
  open: (signal: AbortSignal) => Promise<Stream>,
  question: KvRequest,
  { signal, maxBytes }: { signal: AbortSignal; maxBytes: number },
): AsyncGenerator<Uint8Array> {
  const options = { signal, maxFrameBytes: answerCodec.maxBytes, silenceMs: SILENCE_MS, brokenCode: 'E_KV_BROKEN' }
  const parts: Uint8Array[] = []
  for await (const frame of ask(open, requestCodec.encode(question), options)) {
    const answer = answerCodec.decode(frame)
    if (answer.type === 'error') throw new CodedError(answer.code, answer.message, { hint: answer.hint })
    if (parts.length * PART_BYTES > maxBytes) throw new CodedError('E_KV_BROKEN', 'the answer of the peer is too long')
    parts.push(answer.bytes)
    if (answer.isLast) yield Buffer.concat(parts.splice(0))
  }
}

interface ServeInit {
  libp2p: Libp2p
  isOfCell(peer: PeerId): boolean
  answer(request: KvRequest, isOfCell: boolean, signal: AbortSignal): AsyncIterable<Uint8Array>
  /** Ends the answers that are under way. */
  signal: AbortSignal
}

/** Registers the protocol. The caller removes it with `libp2p.unhandle`. */
export async function serveKeys(init: ServeInit): Promise<void> {
  const [own, foreign] = [new WorkCount(MAX_STREAMS - 16, 1024), new WorkCount(8, 32)]
  const onStream = async (stream: Stream, peer: PeerId): Promise<void> => {
    const signal = AbortSignal.any([closing(stream), init.signal])
    const isOfCell = init.isOfCell(peer)
    try {
      const done = await (isOfCell ? own : foreign).run(peer.toString(), () => respond(init, stream, isOfCell, signal))
      if (done === undefined) await refuse(stream, new CodedError('E_CELL_BUSY', 'too many requests at once'), signal)
      await stream.close({ signal })
    } catch (error) {
      stream.abort(error instanceof Error ? error : new Error(String(error)))
    }
  }
  await init.libp2p.handle(KV_PROTOCOL, (stream, { remotePeer }) => onStream(stream, remotePeer), {
    maxInboundStreams: MAX_STREAMS,
    maxOutboundStreams: MAX_STREAMS,
    runOnLimitedConnection: true,
  })
}

async function respond(init: ServeInit, stream: Stream, isOfCell: boolean, ended: AbortSignal): Promise<void> {
  const signal = isOfCell ? ended : AbortSignal.any([ended, AbortSignal.timeout(SILENCE_MS)])
  const codec = isOfCell ? requestCodec : { ...requestCodec, maxBytes: MAX_FOREIGN_REQUEST_BYTES }
  const asked = await readRequest(stream, codec, { timeoutMs: REQUEST_TIMEOUT_MS, faultCode: 'E_KV_BROKEN', signal })
  try {
    for await (const message of init.answer(asked, isOfCell, signal))
      for (let at = 0; at < message.length; at += PART_BYTES) {
        const [bytes, isLast] = [message.subarray(at, at + PART_BYTES), at + PART_BYTES >= message.length]
        await writeFrame(stream, answerCodec.encode({ type: 'part', bytes, isLast }), signal)
      }
  } catch (error) {
    signal.throwIfAborted()
    await refuse(stream, error, signal)
  }
}

function refuse(stream: Stream, error: unknown, signal: AbortSignal): Promise<void> {
  return writeFrame(stream, answerCodec.encode(failureOf(error)), signal)
}
