import type { Libp2p, PeerId } from '@libp2p/interface'
import { ask } from '../shared/ask.ts'
import { CodedError } from '../shared/errors.ts'
import { openStream } from '../shared/open-stream.ts'
import { answerCodec, requestCodec } from './codec.ts'
import { MAX_ANSWER_BYTES, PATH_PROTOCOL, PROOF_PROTOCOL, REQUEST_TIMEOUT_MS } from './constants.ts'

/**
 * Asks a peer for its newest epoch with all that proves it. Nothing of it is checked here.
 *
 * @param from - height of an epoch that is trusted; 0 for the genesis
 * @returns an exported epoch, for `verifyExport`
 * @throws {CodedError} E_PEER_UNREACHABLE, E_STREAM_CLOSED, E_SYNC_PROTOCOL, E_TIMEOUT, E_ABORTED, E_FRAME_*, or the code of
 *   the peer's refusal: E_LIGHT_NOT_KEPT, E_LIGHT_EXPORT_TOO_LARGE, E_SYNC_BUSY, E_SYNC_STRANGER
 */
export function askProof(libp2p: Libp2p, peer: PeerId, from: number, signal: AbortSignal): Promise<Uint8Array> {
  return askFile(libp2p, peer, PROOF_PROTOCOL, from, signal)
}

/**
 * As {@link askProof}, but the answer has only as much of the way as the peer keeps.
 */
export function askPath(libp2p: Libp2p, peer: PeerId, from: number, signal: AbortSignal): Promise<Uint8Array> {
  return askFile(libp2p, peer, PATH_PROTOCOL, from, signal)
}

async function askFile(
  libp2p: Libp2p,
  peer: PeerId,
  protocol: string,
  from: number,
  signal: AbortSignal,
): Promise<Uint8Array> {
  const open = (until: AbortSignal) => openStream(libp2p, peer, protocol, { signal: until })
  const options = {
    signal,
    maxFrameBytes: MAX_ANSWER_BYTES,
    timeoutMs: REQUEST_TIMEOUT_MS,
    brokenCode: 'E_STREAM_CLOSED',
  }
  for await (const frame of ask(open, requestCodec.encode({ type: 'proof', from }), options)) {
    const answer = answerCodec.decode(frame)
    if (answer.type === 'refused') throw new CodedError(answer.code, answer.message)
    if (answer.type === 'proof') return answer.file
    throw new CodedError('E_SYNC_PROTOCOL', 'the peer did not answer what it was asked')
  }
  throw new CodedError('E_STREAM_CLOSED', 'the stream ended before the proof came')
}
