import type { Stream } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { CodedError, codeOf } from '../shared/errors.ts'
import { readFrames } from '../shared/frames.ts'
import { keyOf } from '../shared/key-of.ts'
import { answerCodec, requestCodec, type Answer, type Block } from './codec.ts'
import { IDLE_MS, MAX_FRAME_BYTES, MAX_UNSTORED_BYTES, MAX_WANTS } from './constants.ts'
import { sendFrame } from './frame-stream.ts'
import { Silence } from './silence.ts'

/** Stores a received block. The block counts as held in memory until the promise settles, and may then be freed. */
export type Take = (bytes: Uint8Array) => Promise<void>

export interface WantStreamInit {
  /** @throws {CodedError} E_HASH_UNSUPPORTED */
  matches(cid: CID, bytes: Uint8Array): Promise<boolean>
  /** The stream is gone, all its wants are settled. `error` is a CodedError. */
  onEnd(error: CodedError): void
}

interface Want {
  readonly cid: CID
  readonly take: Take
  readonly result: PromiseWithResolvers<Uint8Array | undefined>
}

interface Asked {
  readonly cid: CID
  /** Undefined if the want was cancelled and its answer is still to come. */
  want: Want | undefined
  isCancelled: boolean
}

/**
 * This node's wants on one stream to one peer. A frame carries many wants. At most MAX_WANTS are unanswered, and the
 * rest wait here. Each want has exactly one answer, so anything else that arrives is the peer's fault.
 */
export class WantStream {
  readonly #init: WantStreamInit
  readonly #waiting = new Map<string, Want>()
  readonly #asked = new Map<string, Asked>()
  readonly #cancels: Uint8Array[] = []
  readonly #silence = new Silence()
  #stream: Stream | undefined
  #unstoredBytes = 0
  #onStored: (() => void) | undefined
  #isFlushing = false
  #idle: NodeJS.Timeout | undefined
  #ended: CodedError | undefined

  /** Wants may come before the stream is open. */
  constructor(init: WantStreamInit) {
    this.#init = init
  }

  /** Wants that are not answered. */
  get pending(): number {
    return this.#waiting.size + this.#asked.size
  }

  /** How long the peer has sent nothing while it had open wants, in ms; 0 if it has none. */
  silentMs(): number {
    // The peer cannot send while this node waits for its own disk.
    if (this.#onStored !== undefined) this.#silence.hear()
    return this.pending === 0 ? 0 : this.#silence.ms
  }

  /**
   * @returns the block once it is taken, undefined when the peer does not have it
   * @throws what `take` throws, the signal's reason, or why the stream ended
   */
  async want(cid: CID, take: Take, signal: AbortSignal): Promise<Uint8Array | undefined> {
    signal.throwIfAborted()
    if (this.#ended !== undefined) throw this.#ended
    const want: Want = { cid, take, result: Promise.withResolvers() }
    this.#add(want)
    const leave = (): void => this.#leave(want, signal)
    signal.addEventListener('abort', leave, { once: true })
    try {
      return await want.result.promise
    } finally {
      signal.removeEventListener('abort', leave)
    }
  }

  /** Reads until the end of the stream. */
  async run(stream: Stream): Promise<void> {
    this.#stream = stream
    this.#silence.restart()
    stream.addEventListener('message', this.#silence.hear)
    this.#flushSoon()
    try {
      for await (const frame of readFrames(stream, { maxFrameBytes: MAX_FRAME_BYTES })) {
        this.#onAnswer(answerCodec.decode(frame))
        if (this.#unstoredBytes > MAX_UNSTORED_BYTES) await this.#waitForStore()
      }
      this.end(new CodedError('E_STREAM_CLOSED', 'the peer closed the stream'))
    } catch (error) {
      const cause = error instanceof CodedError ? undefined : error
      this.end(
        error instanceof CodedError
          ? error
          : new CodedError('E_STREAM_CLOSED', 'the stream was interrupted', { cause }),
      )
    }
  }

  /** Idempotent. */
  end(error: CodedError): void {
    if (this.#ended !== undefined) return
    this.#ended = error
    clearTimeout(this.#idle)
    this.#stream?.removeEventListener('message', this.#silence.hear)
    this.#stream?.abort(error)
    for (const { result } of this.#waiting.values()) result.reject(error)
    for (const { want } of this.#asked.values()) want?.result.reject(error)
    this.#waiting.clear()
    this.#asked.clear()
    this.#init.onEnd(error)
  }

  async #waitForStore(): Promise<void> {
    while (this.#unstoredBytes > MAX_UNSTORED_BYTES) await new Promise<void>((resolve) => (this.#onStored = resolve))
    this.#onStored = undefined
    this.#silence.restart()
  }

  #add(want: Want): void {
    clearTimeout(this.#idle)
    const key = keyOf(want.cid.bytes)
    const asked = this.#asked.get(key)
    if (this.pending === 0) this.#silence.restart()
    if (asked?.want !== undefined || this.#waiting.has(key)) {
      // An operation asks for a block only once, and two operations share their fetch before it gets here.
      want.result.reject(new CodedError('E_BLOCKS_PROTOCOL', 'the peer requested the same block twice at once'))
    } else if (asked !== undefined) asked.want = want
    else this.#waiting.set(key, want)
    this.#flushSoon()
  }

  #leave(want: Want, signal: AbortSignal): void {
    const key = keyOf(want.cid.bytes)
    const asked = this.#asked.get(key)
    if (this.#waiting.get(key) === want) this.#waiting.delete(key)
    else if (asked?.want === want) {
      asked.want = undefined
      if (!asked.isCancelled) this.#cancels.push(want.cid.bytes)
      asked.isCancelled = true
      this.#flushSoon()
    }
    want.result.reject(signal.reason)
    this.#closeWhenIdle()
  }

  /** Sends one frame for all wants of this turn of the event loop. */
  #flushSoon(): void {
    if (this.#isFlushing) return
    this.#isFlushing = true
    setImmediate(() => {
      this.#isFlushing = false
      if (this.#stream !== undefined && this.#ended === undefined) this.#flush(this.#stream)
    })
  }

  #flush(stream: Stream): void {
    const cids: Uint8Array[] = []
    for (const [key, want] of this.#waiting) {
      if (this.#asked.size >= MAX_WANTS) break
      this.#waiting.delete(key)
      this.#asked.set(key, { cid: want.cid, want, isCancelled: false })
      cids.push(want.cid.bytes)
    }
    const cancel = this.#cancels.splice(0)
    if (cids.length === 0 && cancel.length === 0) return
    try {
      // What waits to be sent is bounded by MAX_WANTS.
      sendFrame(stream, requestCodec.encode({ type: 'want', cids, cancel }))
    } catch (cause) {
      this.end(new CodedError('E_STREAM_CLOSED', 'the stream was interrupted', { cause }))
    }
  }

  #onAnswer(answer: Answer): void {
    if (answer.type === 'refused') throw new CodedError(answer.code, answer.message)
    if (answer.type !== 'blocks')
      throw new CodedError('E_BLOCKS_PROTOCOL', 'the peer sent an unexpected answer to a push')
    for (const block of answer.blocks) this.#onBlock(block)
    for (const cid of answer.absent) this.#onAbsent(cid)
    this.#flushSoon()
    this.#closeWhenIdle()
  }

  #onBlock({ cid: bytesOfCid, bytes }: Block): void {
    const { want } = this.#answered(bytesOfCid)
    if (want !== undefined) void this.#store(want, bytes)
  }

  async #store({ cid, take, result }: Want, bytes: Uint8Array): Promise<void> {
    const { byteLength } = bytes
    this.#unstoredBytes += byteLength
    try {
      if (!(await this.#init.matches(cid, bytes))) throw wrong(cid)
      await take(bytes)
      result.resolve(bytes)
    } catch (error) {
      result.reject(error)
      if (codeOf(error) === 'E_BLOCKS_WRONG') this.end(error as CodedError)
    } finally {
      this.#unstoredBytes -= byteLength
      this.#onStored?.()
    }
  }

  #onAbsent(bytesOfCid: Uint8Array): void {
    const { want, isCancelled } = this.#answered(bytesOfCid)
    // The block was wanted again after it was cancelled. This answer is only for the cancellation.
    if (want !== undefined && isCancelled) this.#waiting.set(keyOf(bytesOfCid), want)
    else want?.result.resolve(undefined)
  }

  #answered(cid: Uint8Array): Asked {
    const key = keyOf(cid)
    const asked = this.#asked.get(key)
    if (asked === undefined) throw new CodedError('E_BLOCKS_PROTOCOL', 'the peer sent an answer without a request')
    this.#asked.delete(key)
    this.#silence.restart()
    return asked
  }

  #closeWhenIdle(): void {
    clearTimeout(this.#idle)
    if (this.pending > 0 || this.#ended !== undefined) return
    this.#idle = setTimeout(() => this.end(new CodedError('E_STREAM_CLOSED', 'nothing is wanted')), IDLE_MS).unref()
  }
}

function wrong(cid: CID): CodedError {
  return new CodedError('E_BLOCKS_WRONG', `the peer sent bytes that do not match ${cid}`)
}
