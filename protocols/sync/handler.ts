import type { Libp2p, Logger, PeerId, Stream } from '@libp2p/interface'
import { anySignal } from '../shared/any-signal.ts'
import { CodedError, codeOf, messageOf } from '../shared/errors.ts'
import { refusalOf } from '../shared/fields.ts'
import { InboundLanes } from '../shared/inbound-lanes.ts'
import { readRequest } from '../shared/read-request.ts'
import { refuse } from '../shared/refuse.ts'
import { createHandler, type Handler } from '../shared/serve.ts'
import { createPace } from '../shared/token-bucket.ts'
import { reject, type Verdict } from '../shared/verdict.ts'
import { WorkCount } from '../shared/work-count.ts'
import { answerCodec, requestCodec } from './codec.ts'
import * as limits from './constants.ts'
import { Answerer, type SyncChain } from './serve.ts'

const PROTOCOLS = [limits.PATH_PROTOCOL, limits.THIN_PROTOCOL, limits.PROOF_PROTOCOL, limits.SYNC_PROTOCOL]
/** The errors for which the peer is penalised. */
const FAULT = /^E_(FRAME_.*|SYNC_PROTOCOL)$/

export interface SyncHandlerInit {
  libp2p: Pick<Libp2p, 'handle' | 'unhandle'>
  chain: SyncChain
  /** Whether the peer may ask: any member of the mesh. */
  isMember(peer: PeerId): boolean
  /** A request was refused or broken off by this node: E_SYNC_…, E_FRAME_…; for counting. */
  refused(peer: PeerId, code: string): void
  judge(peer: PeerId, verdict: Verdict): void
  log: Logger
  limits?: { heartbeatMs?: number; stallMs?: number; bytesPerSecondPerPeer?: number }
}

/** Hands out final epochs, within limits that no peer can pass (spec.md, "Limits"). */
export function createSyncHandler(init: SyncHandlerInit): Handler {
  const answers = new WorkCount(limits.MAX_ANSWERS_PER_PEER, limits.MAX_ANSWERS)
  // A peer may have two, because its older stream may still be finishing.
  const followers = new WorkCount(2, limits.MAX_FOLLOWERS)
  const lanes = new InboundLanes('E_SYNC_REPLACED', limits.REPLACE_TIMEOUT_MS)
  const answerer = new Answerer({
    chain: init.chain,
    pace: createPace(init.limits?.bytesPerSecondPerPeer ?? limits.BYTES_PER_SECOND_PER_PEER),
    heartbeatMs: init.limits?.heartbeatMs ?? limits.HEARTBEAT_MS,
    stallMs: init.limits?.stallMs ?? limits.STALL_MS,
  })

  async function respond(stream: Stream, peer: PeerId, signal: AbortSignal): Promise<void> {
    if (!init.isMember(peer)) throw new CodedError('E_SYNC_STRANGER', 'only members of the mesh may ask')
    const deadline = { timeoutMs: limits.OPEN_TIMEOUT_MS, faultCode: 'E_SYNC_PROTOCOL', signal }
    const request = await readRequest(stream, requestCodec, deadline)
    const key = peer.toString()
    const answer = (): Promise<void> => answerer.answer(stream, key, request, signal)
    const done =
      request.type === 'follow'
        ? await followers.run(key, () => lanes.run(key, stream, answer))
        : await answers.run(key, answer)
    if (done === undefined || done.result === false) throw new CodedError('E_SYNC_BUSY', 'too many requests at once')
    // The exchange has no time limit, so its last bytes need one of their own.
    await stream.close({ signal: anySignal([signal, AbortSignal.timeout(limits.STALL_MS)]) })
  }

  async function fail(stream: Stream, peer: PeerId, error: unknown, isStopping: boolean): Promise<void> {
    const code = codeOf(error)
    init.log('a request of %p ended - %s %s', peer, code, messageOf(error))
    const isFault = FAULT.test(code)
    const canBeTold = stream.status === 'open' && !isStopping
    // It is not a refusal if the requester has left or this node is stopping.
    if (isFault || canBeTold) init.refused(peer, code)
    if (isFault) init.judge(peer, reject(code))
    if (!canBeTold) return stream.abort(new Error(code))
    await refuse(stream, answerCodec.encode(refusalOf(error))).catch(() => stream.abort(new Error(code)))
  }

  return createHandler(init.libp2p, PROTOCOLS, { maxStreams: limits.MAX_SYNC_STREAMS, respond, fail })
}
