import type { Libp2p, PeerId, Stream } from '@libp2p/interface'
import { z } from 'zod'
import { ask } from '../shared/ask.ts'
import { PART_BYTES, partsOf } from '../shared/call.ts'
import { defineCodec } from '../shared/codec.ts'
import { asError, CodedError } from '../shared/errors.ts'
import { bytes, errorOf, failed, failureOf } from '../shared/fields.ts'
import { sendFrame, writeFrame } from '../shared/frames.ts'
import { readRequest } from '../shared/read-request.ts'
import { serve } from '../shared/serve.ts'
import { WorkCount } from '../shared/work-count.ts'

export const MODELS_PROTOCOL = '/kairos/models/1.0.0'
const MAX_CALL_BYTES = 4_194_304 + 4096
const MAX_MESSAGE_BYTES = 64 * 1_048_576
const MAX_STREAMS = 128
const REQUEST_TIMEOUT_MS = 30_000
const ALIVE_MS = 3000
const SILENCE_MS = 15_000

const part = z.strictObject({ type: z.literal('part'), bytes: bytes(1, PART_BYTES), isLast: z.boolean() })
const mark = z.strictObject({ type: z.enum(['alive', 'end']) })

const requestCodec = defineCodec(
  'models request',
  MAX_CALL_BYTES + 64,
  z.strictObject({ call: bytes(1, MAX_CALL_BYTES) }),
)
const answerCodec = defineCodec('models answer', PART_BYTES + 64, z.discriminatedUnion('type', [part, mark, failed]))
export const modelsCodecs = [requestCodec, answerCodec] as const

/**
 * Sends one call and yields the messages of its answer. Leaving the loop cancels the work at the peer.
 *
 * @throws {CodedError} the peer's error, E_PEER_UNREACHABLE, E_TIMEOUT, E_ABORTED
 */
export async function* askModels(
  open: (signal: AbortSignal) => Promise<Stream>,
  call: Uint8Array,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const brokenCode = 'E_PEER_UNREACHABLE'
  const options = { signal, maxFrameBytes: answerCodec.maxBytes, silenceMs: SILENCE_MS, brokenCode }
  const parts: Uint8Array[] = []
  for await (const frame of ask(open, requestCodec.encode({ call }), options)) {
    const answer = answerCodec.decode(frame)
    if (answer.type === 'error') throw errorOf(answer)
    if (answer.type === 'end') return
    if (answer.type !== 'part') continue
    if (parts.push(answer.bytes) * PART_BYTES > MAX_MESSAGE_BYTES)
      throw new CodedError('E_FRAME_TOO_LARGE', 'a message of the peer is longer than 64 MiB')
    if (answer.isLast) yield Buffer.concat(parts.splice(0))
  }
  throw new CodedError(brokenCode, 'the answer of the peer was interrupted')
}

interface ServeInit {
  libp2p: Libp2p
  isOfCell(peer: PeerId): boolean
  answer(call: Uint8Array, peer: PeerId, signal: AbortSignal): AsyncIterable<Uint8Array>
  /** Ends the answers that are under way. */
  signal: AbortSignal
}

/** Registers the protocol. The caller removes it with `libp2p.unhandle`. */
export async function serveModels(init: ServeInit): Promise<void> {
  const work = new WorkCount(MAX_STREAMS - 16, 256)
  await serve(init.libp2p, MODELS_PROTOCOL, {
    maxStreams: MAX_STREAMS,
    stopped: init.signal,
    async respond(stream, peer, signal) {
      const refuse = (error: unknown) => writeFrame(stream, answerCodec.encode(failureOf(error)), signal)
      if (!init.isOfCell(peer))
        await refuse(new CodedError('E_FORBIDDEN', 'only the nodes of a cell may use its models'))
      else if ((await work.run(peer.toString(), () => respond(init, stream, peer, signal).catch(refuse))) === undefined)
        await refuse(new CodedError('E_MODEL_BUSY', 'the member has too many requests at once'))
    },
  })
}

async function respond(init: ServeInit, stream: Stream, peer: PeerId, signal: AbortSignal): Promise<void> {
  const options = { timeoutMs: REQUEST_TIMEOUT_MS, faultCode: 'E_FRAME_MALFORMED', signal }
  const { call } = await readRequest(stream, requestCodec, options)
  // Loading a model or reading a long prompt can take minutes, and the requester must tell that from a member that hangs.
  const alive = setInterval(() => {
    const canWrite = stream.status === 'open' && stream.writeStatus === 'writable' && !stream.writableNeedsDrain
    try {
      if (canWrite) sendFrame(stream, answerCodec.encode({ type: 'alive' }))
    } catch (error) {
      // A data channel or a relay's circuit can refuse a write while the stream still counts as open.
      stream.abort(asError(error))
    }
  }, ALIVE_MS)
  try {
    for await (const message of init.answer(call, peer, signal))
      for (const one of partsOf(message)) await writeFrame(stream, answerCodec.encode(one), signal)
    await writeFrame(stream, answerCodec.encode({ type: 'end' }), signal)
  } finally {
    clearInterval(alive)
  }
}
