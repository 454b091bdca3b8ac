import type { Libp2p, PeerId, Stream } from '@libp2p/interface'
import { ask } from '../shared/ask.ts'
import { CodedError, codeOf } from '../shared/errors.ts'
import { writeFrame } from '../shared/frames.ts'
import { openStream } from '../shared/open-stream.ts'
import { readRequest } from '../shared/read-request.ts'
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
  await libp2p.handle(LINKS_PROTOCOL, (stream, { remotePeer }) => answer(stream, remotePeer, ports), {
    maxInboundStreams: MAX_STREAMS,
    maxOutboundStreams: MAX_STREAMS,
    runOnLimitedConnection: true,
  })
}

async function answer(stream: Stream, peer: PeerId, ports: LinksPorts): Promise<void> {
  if (!ports.mayAsk(peer)) return stream.abort(new Error('the peer is not a full node of this cell'))
  const signal = AbortSignal.timeout(LINKS_TIMEOUT_MS)
  try {
    await readRequest(stream, questionCodec, { timeoutMs: LINKS_TIMEOUT_MS, faultCode: BROKEN, signal })
    await writeFrame(stream, answerCodec.encode({ links: ports.links().slice(0, MAX_LINKS) }), signal)
    await stream.close({ signal })
  } catch (error) {
    if (codeOf(error).startsWith('E_FRAME_')) ports.judge(peer, reject(codeOf(error)))
    stream.abort(error instanceof Error ? error : new Error(String(error)))
  }
}

/**
 * @returns the links of the peer, or undefined if it is of a release without this protocol
 * @throws {CodedError} E_PEER_UNREACHABLE, E_STREAM_CLOSED, E_TIMEOUT, E_ABORTED, E_FRAME_*
 */
export async function askLinks(libp2p: Libp2p, peer: PeerId, signal: AbortSignal): Promise<MemberLink[] | undefined> {
  const open = (patience: AbortSignal): Promise<Stream> =>
    openStream(libp2p, peer, LINKS_PROTOCOL, { signal: patience })
  const limits = { timeoutMs: LINKS_TIMEOUT_MS, maxFrameBytes: answerCodec.maxBytes, brokenCode: 'E_STREAM_CLOSED' }
  try {
    for await (const frame of ask(open, questionCodec.encode({ type: 'links' }), { signal, ...limits }))
      return answerCodec.decode(frame).links
  } catch (error) {
    const { cause } = error as Error
    if (cause instanceof Error && cause.name === 'UnsupportedProtocolError') return undefined
    throw error
  }
  throw new CodedError('E_STREAM_CLOSED', 'the peer closed the stream without an answer')
}
