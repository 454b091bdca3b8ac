import type { Libp2p, PeerId, Stream } from '@libp2p/interface'
import { askOne } from '../shared/ask.ts'
import { codeOf } from '../shared/errors.ts'
import { writeFrame } from '../shared/frames.ts'
import { openStream } from '../shared/open-stream.ts'
import { readRequest } from '../shared/read-request.ts'
import { serve } from '../shared/serve.ts'
import { reject, type Verdict } from '../shared/verdict.ts'
import { answerCodec, MAX_LINKS, questionCodec, type MemberLink } from './codec.ts'

export const LINKS_PROTOCOL = '/kairos/links/1.0.0'
export const LINKS_TIMEOUT_MS = 3_000
const MAX_STREAMS = 4
const BROKEN = 'E_FRAME_MALFORMED'

export interface LinksPorts {
  /** Whether the peer is a full node of this node's cell. */
  mayAsk(peer: PeerId): boolean
  links(): MemberLink[]
  judge(peer: PeerId, verdict: Verdict): unknown
}

/** Answers questions until `libp2p.unhandle(LINKS_PROTOCOL)` is called. */
export async function serveLinks(libp2p: Libp2p, ports: LinksPorts): Promise<void> {
  await serve(libp2p, LINKS_PROTOCOL, {
    maxStreams: MAX_STREAMS,
    timeoutMs: LINKS_TIMEOUT_MS,
    async respond(stream, peer, signal) {
      if (!ports.mayAsk(peer)) throw new Error('the peer is not a full node of this cell')
      await readRequest(stream, questionCodec, { timeoutMs: LINKS_TIMEOUT_MS, faultCode: BROKEN, signal })
      await writeFrame(stream, answerCodec.encode({ links: ports.links().slice(0, MAX_LINKS) }), signal)
    },
    onError(error, peer) {
      if (codeOf(error).startsWith('E_FRAME_')) ports.judge(peer, reject(codeOf(error)))
    },
  })
}

/** @throws {CodedError} E_PEER_UNREACHABLE, E_STREAM_CLOSED, E_TIMEOUT, E_ABORTED, E_FRAME_* */
export async function askLinks(libp2p: Libp2p, peer: PeerId, signal: AbortSignal): Promise<MemberLink[]> {
  const open = (deadline: AbortSignal): Promise<Stream> =>
    openStream(libp2p, peer, LINKS_PROTOCOL, { signal: deadline })
  const options = { signal, timeoutMs: LINKS_TIMEOUT_MS, brokenCode: 'E_STREAM_CLOSED' }
  return (await askOne(open, questionCodec.encode({ type: 'links' }), answerCodec, options)).links
}
