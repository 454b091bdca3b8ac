import type { Libp2p, PeerId, Stream } from '@libp2p/interface'
import { z } from 'zod'
import { anySignal } from '../shared/any-signal.ts'
import { ask } from '../shared/ask.ts'
import { PART_BYTES, partsOf } from '../shared/call.ts'
import { defineCodec } from '../shared/codec.ts'
import { CodedError } from '../shared/errors.ts'
import { bytes, errorOf, failed, failureOf } from '../shared/fields.ts'
import { writeFrame } from '../shared/frames.ts'
import { readRequest } from '../shared/read-request.ts'
import { serve } from '../shared/serve.ts'
import { WorkCount } from '../shared/work-count.ts'

export const KV_PROTOCOL = '/kairos/kv/1.0.0'
const MAX_BODY_BYTES = 1_638_400
const MAX_FOREIGN_REQUEST_BYTES = 2048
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
    if (answer.type === 'error') throw errorOf(answer)
    if (parts.length * PART_BYTES > maxBytes) throw new CodedError('E_KV_BROKEN', 'the answer of the peer is too long')
    parts.push(answer.bytes)
    if (answer.isLast) yield Buffer.concat(parts.splice(0))
  }
}

interface ServeInit {
  libp2p: Libp2p
  isOfCell(peer: PeerId): boolean
  answer(request: KvRequest, isOfCell: boolean, signal: AbortSignal, peer: PeerId): AsyncIterable<Uint8Array>
  /** Ends the answers that are under way. */
  signal: AbortSignal
}

/** Registers the protocol. The caller removes it with `libp2p.unhandle`. */
export async function serveKeys(init: ServeInit): Promise<void> {
  const [own, foreign] = [new WorkCount(MAX_STREAMS - 16, 1024), new WorkCount(8, 32)]
  await serve(init.libp2p, KV_PROTOCOL, {
    maxStreams: MAX_STREAMS,
    stopped: init.signal,
    async respond(stream, peer, signal) {
      const isOfCell = init.isOfCell(peer)
      const done = await (isOfCell ? own : foreign).run(peer.toString(), () =>
        respond(init, stream, { peer, isOfCell }, signal),
      )
      if (done === undefined) await refuse(stream, new CodedError('E_CELL_BUSY', 'too many requests at once'), signal)
    },
  })
}

async function respond(
  init: ServeInit,
  stream: Stream,
  { peer, isOfCell }: { peer: PeerId; isOfCell: boolean },
  ended: AbortSignal,
): Promise<void> {
  const signal = isOfCell ? ended : anySignal([ended, AbortSignal.timeout(SILENCE_MS)])
  const codec = isOfCell ? requestCodec : { ...requestCodec, maxBytes: MAX_FOREIGN_REQUEST_BYTES }
  const asked = await readRequest(stream, codec, { timeoutMs: REQUEST_TIMEOUT_MS, faultCode: 'E_KV_BROKEN', signal })
  try {
    for await (const message of init.answer(asked, isOfCell, signal, peer))
      for (const one of partsOf(message)) await writeFrame(stream, answerCodec.encode(one), signal)
  } catch (error) {
    signal.throwIfAborted()
    await refuse(stream, error, signal)
  }
}

function refuse(stream: Stream, error: unknown, signal: AbortSignal): Promise<void> {
  return writeFrame(stream, answerCodec.encode(failureOf(error)), signal)
}
