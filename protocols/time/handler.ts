import type { Libp2p, PeerId, Stream } from '@libp2p/interface'
import { CodedError, codeOf } from '../shared/errors.ts'
import { readFrames, writeFrame } from '../shared/frames.ts'
import { TokenBuckets } from '../shared/token-bucket.ts'
import { reject, type Verdict } from '../shared/verdict.ts'
import {
  answerCodec,
  questionCodec,
  type Answer,
  type ClockState,
  type DatagramAccess,
  type SignedTime,
} from './codec.ts'
import {
  AFTER_CRASH_ID,
  IDLE_TIMEOUT_MS,
  MAX_FRAME_BYTES,
  MAX_STREAMS,
  QUESTION_BUDGET,
  TIME_PROTOCOL,
} from './constants.ts'

const MAX_PEERS = 4096

export interface TimeHandlerInit {
  libp2p: Libp2p
  state(isAfterCrash: boolean): ClockState
  /** @returns null unless this node answers pings by UDP */
  udp(peer: PeerId): DatagramAccess | null
  /** @returns null unless this node is in step */
  stamp(sha256: Uint8Array): Promise<SignedTime | null>
  judge(peer: PeerId, verdict: Verdict): void
}

/** Answers the questions of peers about this node's clock. */
export class TimeHandler {
  readonly #init: TimeHandlerInit
  readonly #budgets = new TokenBuckets(MAX_PEERS)
  readonly #streams = new Set<Stream>()

  constructor(init: TimeHandlerInit) {
    this.#init = init
  }

  async start(): Promise<void> {
    await this.#init.libp2p.handle(TIME_PROTOCOL, (stream, { remotePeer }) => this.#serve(stream, remotePeer), {
      maxInboundStreams: MAX_STREAMS,
      runOnLimitedConnection: true,
    })
  }

  async stop(): Promise<void> {
    await this.#init.libp2p.unhandle(TIME_PROTOCOL)
    for (const stream of this.#streams) stream.abort(new CodedError('E_STOPPING', 'the node is stopping'))
  }

  async #serve(stream: Stream, peer: PeerId): Promise<void> {
    const idle = setTimeout(
      () => stream.abort(new CodedError('E_TIMEOUT', 'the stream was closed because the peer was idle')),
      IDLE_TIMEOUT_MS,
    ).unref()
    const peerId = peer.toString()
    this.#streams.add(stream)
    try {
      for await (const frame of readFrames(stream, {
        maxFrameBytes: MAX_FRAME_BYTES,
        maxQueuedBytes: MAX_FRAME_BYTES,
      })) {
        const received = performance.now()
        if (!this.#budgets.take(peerId, QUESTION_BUDGET, received)) return
        idle.refresh()
        await writeFrame(stream, answerCodec.encode(await this.#answer(frame, received, peer)))
      }
      await stream.close()
    } catch (error) {
      if (codeOf(error).startsWith('E_FRAME_')) this.#init.judge(peer, reject(codeOf(error)))
      stream.abort(error instanceof Error ? error : new Error(String(error)))
    } finally {
      clearTimeout(idle)
      this.#streams.delete(stream)
    }
  }

  async #answer(frame: Uint8Array, received: number, peer: PeerId): Promise<Answer> {
    const question = questionCodec.decode(frame)
    const { id } = question
    if (question.type === 'stamp') return { type: 'stamp', id, signed: await this.#init.stamp(question.sha256) }
    if (question.type === 'state')
      return { type: 'state', id, state: this.#init.state(id === AFTER_CRASH_ID), udp: this.#init.udp(peer) }
    return { type: 'ping', id, received, sent: performance.now() }
  }
}
