import { setTimeout as delay } from 'node:timers/promises'
import type { Stream } from '@libp2p/interface'
import { anySignal } from '../shared/any-signal.ts'
import { drained } from '../shared/drain.ts'
import { CodedError } from '../shared/errors.ts'
import { sendFrames } from '../shared/frames.ts'
import type { Pace } from '../shared/token-bucket.ts'
import { answerCodec, type SyncAnswer, type SyncRequest } from './codec.ts'
import { MIN_ANSWER_COST_BYTES, PATH_PROTOCOL, THIN_PROTOCOL } from './constants.ts'
import type { SyncEpoch, SyncHead } from './types.ts'

/** Epochs of a range are written together, once they have so many bytes. */
const BATCH_BYTES = 49_152

/** The data that this node serves. */
export interface SyncChain {
  head(): SyncHead
  /**
   * @param mayBeThin - whether the requester can do without summaries and vote extensions
   * @returns undefined for what is not final here, or no longer kept
   */
  epoch(height: number, mayBeThin: boolean): Promise<SyncEpoch | undefined>
  /** The state after the epoch of this height, encoded. @returns undefined where it is not kept */
  state(height: number): Promise<Uint8Array | undefined>
  /**
   * The newest epoch as an exported file, with the way to it from the epoch of height `from`.
   *
   * @param isLoose - whether the way may begin at an earlier epoch, or be left out, if it is not kept
   * @throws {CodedError} E_LIGHT_NOT_KEPT, E_LIGHT_EXPORT_TOO_LARGE
   */
  proof(from: number, isLoose: boolean): Promise<Uint8Array>
  /** Calls the listener whenever the head moves. @returns a function that removes the listener */
  onHead(listener: () => void): () => void
}

export interface AnswererInit {
  chain: SyncChain
  pace: Pace
  heartbeatMs: number
  stallMs: number
}

interface Recipient {
  readonly stream: Stream
  readonly peer: string
  readonly signal: AbortSignal
  /** Frames that are not written yet. */
  readonly batch: Uint8Array[]
}

/** Answers one request. It reads the next batch only after the peer has taken the last, so a slow peer holds one batch. */
export class Answerer {
  readonly #init: AnswererInit

  constructor(init: AnswererInit) {
    this.#init = init
  }

  /** @throws {CodedError} E_SYNC_PRUNED, E_SYNC_UNKNOWN, E_SYNC_STALLED, E_STREAM_CLOSED, E_ABORTED */
  async answer(stream: Stream, peer: string, request: SyncRequest, signal: AbortSignal): Promise<void> {
    const to = { stream, peer, signal, batch: [] }
    switch (request.type) {
      case 'head':
        return this.#send(to, { type: 'head', ...this.#init.chain.head() })
      case 'range':
        return this.#range(to, request.from, request.count)
      case 'follow':
        return this.#follow(to, request.from)
      case 'state':
        return this.#state(to, request.height)
      case 'proof':
        return this.#send(to, {
          type: 'proof',
          file: await this.#init.chain.proof(request.from, stream.protocol === PATH_PROTOCOL),
        })
    }
  }

  /** Sends as many epochs as exist. The caller sees from their heights which are missing. */
  async #range(to: Recipient, from: number, count: number): Promise<void> {
    try {
      for (let height = from; height < from + count && height <= this.#init.chain.head().height; height++) {
        await this.#add(to, await this.#epoch(to, height))
        if (to.batch.reduce((sum, { byteLength }) => sum + byteLength, 0) >= BATCH_BYTES) await this.#flush(to)
      }
      await this.#add(to, { type: 'end' })
    } finally {
      // Send the batch even if a later epoch was pruned.
      await this.#flush(to)
    }
  }

  async #follow(to: Recipient, from: number): Promise<void> {
    const { chain } = this.#init
    if (from < chain.head().lowest) throw pruned(from)
    const wake = new Wake()
    const unlisten = chain.onHead(() => wake.ring())
    try {
      await this.#send(to, { type: 'head', ...chain.head() })
      for (let height = from; ;) {
        if (height <= chain.head().height) await this.#send(to, await this.#epoch(to, height++))
        else if (!(await wake.rung(this.#init.heartbeatMs, to.signal)))
          await this.#send(to, { type: 'head', ...chain.head() })
      }
    } finally {
      unlisten()
    }
  }

  async #state(to: Recipient, height: number): Promise<void> {
    const bytes = await this.#init.chain.state(height)
    if (bytes === undefined) throw new CodedError('E_SYNC_UNKNOWN', `the state after epoch ${height} is not kept here`)
    await this.#send(to, { type: 'state', height, bytes })
  }

  async #epoch({ stream }: Recipient, height: number): Promise<SyncAnswer> {
    const epoch = await this.#init.chain.epoch(height, stream.protocol === THIN_PROTOCOL)
    if (epoch === undefined) throw pruned(height)
    return { type: 'epoch', height, block: epoch.block, certificate: epoch.certificate }
  }

  async #send(to: Recipient, answer: SyncAnswer): Promise<void> {
    await this.#add(to, answer)
    await this.#flush(to)
  }

  /** Adds an answer to the batch, when the peer's rate allows it. */
  async #add(to: Recipient, answer: SyncAnswer): Promise<void> {
    const { peer, signal, batch } = to
    const frame = answerCodec.encode(answer)
    const cost = Math.max(frame.byteLength, MIN_ANSWER_COST_BYTES)
    const waitMs = this.#init.pace(peer, cost, performance.now())
    if (waitMs > 0) {
      await this.#flush(to)
      await delay(waitMs, undefined, { signal })
    }
    signal.throwIfAborted()
    batch.push(frame)
  }

  async #flush({ stream, signal, batch }: Recipient): Promise<void> {
    if (batch.length === 0) return
    signal.throwIfAborted()
    if (sendFrames(stream, batch.splice(0))) return
    const stalled = AbortSignal.timeout(this.#init.stallMs)
    try {
      await drained(stream, anySignal([signal, stalled]))
    } catch (error) {
      if (signal.aborted || !stalled.aborted) throw error
      throw new CodedError('E_SYNC_STALLED', `the peer has not read any data for ${this.#init.stallMs / 1000} s`)
    }
  }
}

/** Waits for the head to move. A move while nobody was waiting is remembered. */
class Wake {
  #isRung = false
  #resolve: ((rung: boolean) => void) | undefined

  ring(): void {
    this.#isRung = true
    this.#resolve?.(true)
  }

  /**
   * @returns false if the head did not move within `ms`.
   * @throws the signal's reason
   */
  async rung(ms: number, signal: AbortSignal): Promise<boolean> {
    signal.throwIfAborted()
    if (!this.#isRung) await this.#wait(ms, signal)
    signal.throwIfAborted()
    const isRung = this.#isRung
    this.#isRung = false
    return isRung
  }

  async #wait(ms: number, signal: AbortSignal): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<boolean>()
    this.#resolve = resolve
    const stop = (): void => resolve(false)
    const timer = setTimeout(stop, ms)
    signal.addEventListener('abort', stop, { once: true })
    await promise
    clearTimeout(timer)
    signal.removeEventListener('abort', stop)
    this.#resolve = undefined
  }
}

function pruned(height: number): CodedError {
  return new CodedError('E_SYNC_PRUNED', `epoch ${height} is no longer kept here`)
}
