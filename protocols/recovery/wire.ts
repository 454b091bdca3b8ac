import type { Libp2p, PeerId, Stream } from '@libp2p/interface'
import { askOne } from '../shared/ask.ts'
import type { Codec } from '../shared/codec.ts'
import { codeOf } from '../shared/errors.ts'
import { writeFrame } from '../shared/frames.ts'
import { openStream } from '../shared/open-stream.ts'
import { readRequest } from '../shared/read-request.ts'
import { serve } from '../shared/serve.ts'
import { reject, type Verdict } from '../shared/verdict.ts'
import { WorkCount } from '../shared/work-count.ts'
import { recoveryCodec, requestCodec, statusAnswerCodec, type WireStatus } from './codec.ts'
import { RECOVERY_PROTOCOL } from './constants.ts'

const STATUS_TIMEOUT_MS = 5_000
const RECOVERY_TIMEOUT_MS = 20_000
const MAX_STREAMS = 32
const MAX_ANSWERS_PER_PEER = 4
const MAX_ANSWERS = 128
const FAULT = /^E_(FRAME_.*|SYNC_PROTOCOL)$/

export interface RecoveryWireInit {
  libp2p: Libp2p
  isMember(peer: PeerId): boolean
  standing(): WireStatus
  /** A peer has told its status, in a request or in an answer. */
  onStatus(peer: PeerId, standing: WireStatus): void
  /** @returns the encoded recovery at this height, if this node follows one */
  recovery(height: number): Uint8Array | undefined
  judge(peer: PeerId, verdict: Verdict): void
}

/** Both ends of `/kairos/recovery/1.0.0` (spec.md). */
export class RecoveryWire {
  readonly #init: RecoveryWireInit
  readonly #answers = new WorkCount(MAX_ANSWERS_PER_PEER, MAX_ANSWERS)
  readonly #stopped = new AbortController()

  constructor(init: RecoveryWireInit) {
    this.#init = init
  }

  async start(): Promise<void> {
    const init = this.#init
    await serve(init.libp2p, RECOVERY_PROTOCOL, {
      maxStreams: MAX_STREAMS,
      timeoutMs: RECOVERY_TIMEOUT_MS,
      stopped: this.#stopped.signal,
      respond: async (stream, peer, signal) => {
        const answer = () => this.#answer(stream, peer, signal)
        const done = init.isMember(peer) ? await this.#answers.run(peer.toString(), answer) : undefined
        if (done === undefined) throw new Error('the request is not answered')
      },
      onError(error, peer) {
        if (FAULT.test(codeOf(error))) init.judge(peer, reject(codeOf(error)))
      },
    })
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await this.#init.libp2p.unhandle(RECOVERY_PROTOCOL)
  }

  /** Tells the peer this node's status and hears its own. A peer that does not answer is passed over. */
  async exchange(peer: PeerId): Promise<void> {
    const request = requestCodec.encode({ type: 'standing', standing: this.#init.standing() })
    try {
      const { standing } = await this.#ask(peer, request, statusAnswerCodec, STATUS_TIMEOUT_MS)
      this.#init.onStatus(peer, standing)
    } catch {
      // The next round asks again.
    }
  }

  /** @returns the encoded recovery, unchecked; undefined when the peer does not give it */
  async fetch(peer: PeerId, height: number): Promise<Uint8Array | undefined> {
    const request = requestCodec.encode({ type: 'get', height })
    const answer = await this.#ask(peer, request, recoveryCodec, RECOVERY_TIMEOUT_MS).catch(() => undefined)
    return answer?.bytes ?? undefined
  }

  #ask<T>(peer: PeerId, request: Uint8Array, codec: Codec<T>, timeoutMs: number): Promise<T> {
    const open = (signal: AbortSignal) => openStream(this.#init.libp2p, peer, RECOVERY_PROTOCOL, { signal })
    return askOne(open, request, codec, { signal: this.#stopped.signal, timeoutMs, brokenCode: 'E_STREAM_CLOSED' })
  }

  async #answer(stream: Stream, peer: PeerId, signal: AbortSignal): Promise<void> {
    const init = this.#init
    const deadline = { timeoutMs: STATUS_TIMEOUT_MS, faultCode: 'E_SYNC_PROTOCOL', signal }
    const request = await readRequest(stream, requestCodec, deadline)
    if (request.type === 'standing') init.onStatus(peer, request.standing)
    const answer =
      request.type === 'standing'
        ? statusAnswerCodec.encode({ type: 'standing', standing: init.standing() })
        : recoveryCodec.encode({ type: 'recovery', bytes: init.recovery(request.height) ?? null })
    await writeFrame(stream, answer, signal)
    // The answer counts against the peer's limit until it has left.
    await stream.close({ signal })
  }
}
