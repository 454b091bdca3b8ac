import type { Libp2p, PeerId } from '@libp2p/interface'
import { ask } from '../shared/ask.ts'
import { drained } from '../shared/drain.ts'
import { CodedError, codeOf } from '../shared/errors.ts'
import { sendFrames } from '../shared/frames.ts'
import { openStream } from '../shared/open-stream.ts'
import { readRequest } from '../shared/read-request.ts'
import { serve } from '../shared/serve.ts'
import { reject, type Verdict } from '../shared/verdict.ts'
import { answerCodec, MAX_ASKED, MAX_SPACES, requestCodec, type ReplicaAnswer, type ReplicaRequest } from './codec.ts'

export const REGISTERS_PROTOCOL = '/kairos/registers/1.0.0'
const SILENCE_MS = 10_000
const ANSWER_MS = 60_000
const MAX_STREAMS = 4
/** Small answers are encrypted and written together, up to this size. */
const WRITE_BYTES = 32_768
const BROKEN = 'E_FRAME_MALFORMED'

interface ReplicaPorts {
  isMember(peer: PeerId): boolean
  answer(request: ReplicaRequest): Iterable<ReplicaAnswer>
  judge(peer: PeerId, verdict: Verdict): unknown
}

/** Answers requests until `libp2p.unhandle(REGISTERS_PROTOCOL)` is called. */
export async function serveReplica(libp2p: Libp2p, ports: ReplicaPorts): Promise<void> {
  await serve(libp2p, REGISTERS_PROTOCOL, {
    maxStreams: MAX_STREAMS,
    timeoutMs: ANSWER_MS,
    async respond(stream, peer, signal) {
      if (!ports.isMember(peer)) throw new Error('the peer is not a member of the mesh')
      const request = await readRequest(stream, requestCodec, { timeoutMs: SILENCE_MS, faultCode: BROKEN, signal })
      for (const frames of inWrites(ports.answer(request)))
        if (!sendFrames(stream, frames)) await drained(stream, signal)
    },
    onError(error, peer) {
      if (codeOf(error).startsWith('E_FRAME_')) ports.judge(peer, reject(codeOf(error)))
    },
  })
}

function* inWrites(answers: Iterable<ReplicaAnswer>): Iterable<Uint8Array[]> {
  const frames: Uint8Array[] = []
  let bytes = 0
  for (const answer of answers) {
    frames.push(answerCodec.encode(answer))
    if ((bytes += frames.at(-1)!.length) < WRITE_BYTES) continue
    yield frames.splice(0)
    bytes = 0
  }
  if (frames.length > 0) yield frames
}

/** @throws {CodedError} E_PEER_UNREACHABLE, E_STREAM_CLOSED, E_TIMEOUT, E_ABORTED, E_FRAME_* */
export async function* askReplica(
  libp2p: Libp2p,
  peer: PeerId,
  request: ReplicaRequest,
  signal: AbortSignal,
): AsyncIterable<ReplicaAnswer> {
  const open = (deadline: AbortSignal) => openStream(libp2p, peer, REGISTERS_PROTOCOL, { signal: deadline })
  const limits = { silenceMs: SILENCE_MS, timeoutMs: ANSWER_MS, maxFrameBytes: answerCodec.maxBytes }
  let room = request.type === 'spaces' ? MAX_SPACES : MAX_ASKED
  const options = { signal, ...limits, brokenCode: 'E_STREAM_CLOSED' }
  for await (const frame of ask(open, requestCodec.encode(request), options)) {
    if (--room < 0) throw new CodedError(BROKEN, 'the peer sent more answers than were asked for')
    yield answerCodec.decode(frame)
  }
}
