import type { PeerId, Stream } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { anySignal } from '../shared/any-signal.ts'
import { CodedError } from '../shared/errors.ts'
import { readFrames } from '../shared/frames.ts'
import { keyOf } from '../shared/key-of.ts'
import { openError, type BlocksClientInit } from './client.ts'
import { answerCodec, requestCodec, type Request } from './codec.ts'
import { MAX_FRAME_BYTES, OPEN_TIMEOUT_MS, PUSH_WINDOW_BLOCKS, STALL_MS } from './constants.ts'
import { pushWindowOf, sendFrame, writeFrame } from './frame-stream.ts'
import { Takes } from './takes.ts'

/** Blocks on their way to one member. */
export interface Push {
  /**
   * Resolves when the block is durable there. Push many blocks at once for speed, and await `room` first to keep few of
   * them in memory.
   *
   * @throws {CodedError} why the member refused (E_QUOTA, E_BLOCKS_STRANGER, …), or E_STREAM_CLOSED, E_BLOCKS_STALLED:
   * then no further block goes there
   */
  push(cid: CID, bytes: Uint8Array): Promise<void>
  /** Whether the protocol of the stream has `take`. */
  readonly canTake: boolean
  /**
   * Tells the member to fetch a block from another member, which has it already. `finish` does not wait for this.
   *
   * @returns whether the block is durable there. It never throws, and the block may be pushed at any time instead.
   */
  take(cid: CID, from: string): Promise<boolean>
  /** Resolves when another block fits into the window. @throws as `push` */
  room(): Promise<void>
  /** Waits for what was pushed, and closes. The member holds the blocks for ten minutes more. @throws as `push` */
  finish(): Promise<void>
  /** Ends the push at once. Blocks that are already durable at the member stay until the lease ends. */
  abort(error: Error): void
}

/** @throws {CodedError} E_BLOCKS_DIAL, E_BLOCKS_UNSUPPORTED, the signal's reason */
export async function openPush(
  openStream: BlocksClientInit['openStream'],
  peer: PeerId,
  signal: AbortSignal,
): Promise<Push> {
  const either = anySignal([signal, AbortSignal.timeout(OPEN_TIMEOUT_MS)])
  const stream = await openStream(peer, either).catch((cause: unknown) => {
    signal.throwIfAborted()
    throw openError(peer, cause)
  })
  return new PushStream(stream, signal)
}

interface Sent {
  readonly bytes: number
  readonly result: PromiseWithResolvers<void>
}

class PushStream implements Push {
  readonly canTake: boolean
  readonly #stream: Stream
  readonly #takes = new Takes((request) => this.#sendAtOnce(request))
  readonly #sent = new Map<string, Sent>()
  readonly #ended = new AbortController()
  readonly #reading: Promise<void>
  readonly #onAbort: () => void
  readonly #signal: AbortSignal
  #bytes = 0
  #unacknowledged = 0
  /** Settles as the window opens. */
  #opening = Promise.withResolvers<void>()
  #turn: Promise<void> = Promise.resolve()

  constructor(stream: Stream & { hasTakes?: boolean }, signal: AbortSignal) {
    this.canTake = stream.hasTakes === true
    this.#stream = stream
    this.#signal = signal
    this.#onAbort = () => this.abort(new CodedError('E_ABORTED', 'cancelled', { cause: signal.reason }))
    signal.addEventListener('abort', this.#onAbort, { once: true })
    this.#reading = this.#read()
  }

  async push(cid: CID, bytes: Uint8Array): Promise<void> {
    this.#ended.signal.throwIfAborted()
    const key = keyOf(cid.bytes)
    const known = this.#sent.get(key)
    if (known !== undefined) return known.result.promise
    const sent: Sent = { bytes: bytes.byteLength, result: Promise.withResolvers() }
    this.#sent.set(key, sent)
    sent.result.promise.catch(() => {})
    // Blocks are sent in order, each as soon as it fits the window.
    this.#turn = this.#turn.then(() => this.#send(cid, bytes)).catch((error: unknown) => this.#end(asError(error)))
    // The caller may free the bytes next, so an acknowledgement that comes too early does not count before they have left.
    await Promise.all([sent.result.promise, this.#turn])
  }

  async take(cid: CID, from: string): Promise<boolean> {
    return this.canTake && this.#takes.add(cid, from)
  }

  async room(): Promise<void> {
    await this.#turn
    while (!this.#fits(1)) await this.#opened()
  }

  async finish(): Promise<void> {
    await this.#turn
    while (this.#sent.size > 0) await this.#opened()
    this.#ended.signal.throwIfAborted()
    this.#end(new CodedError('E_STREAM_CLOSED', 'the push is finished'))
    await this.#stream.close({ signal: AbortSignal.timeout(STALL_MS) })
    await this.#reading
  }

  abort(error: Error): void {
    this.#end(error)
    this.#stream.abort(error)
  }

  async #send(cid: CID, bytes: Uint8Array): Promise<void> {
    while (!this.#fits(bytes.byteLength)) await this.#opened()
    this.#ended.signal.throwIfAborted()
    this.#bytes += bytes.byteLength
    this.#unacknowledged++
    const frame = requestCodec.encode({ type: 'push', blocks: [{ cid: cid.bytes, bytes }] })
    await writeFrame(this.#stream, frame, this.#ended.signal)
  }

  /** What waits to be sent in this way is bounded by MAX_TAKES. */
  #sendAtOnce(request: Request): void {
    try {
      sendFrame(this.#stream, requestCodec.encode(request))
    } catch (error) {
      this.#end(asError(error))
    }
  }

  #fits(bytes: number): boolean {
    return this.#bytes + bytes <= pushWindowOf(this.#stream) && this.#unacknowledged < PUSH_WINDOW_BLOCKS
  }

  async #opened(): Promise<void> {
    this.#ended.signal.throwIfAborted()
    const stall = setTimeout(
      () => this.abort(new CodedError('E_BLOCKS_STALLED', `the member stored nothing for ${STALL_MS / 1000} s`)),
      STALL_MS,
    )
    await this.#opening.promise
    clearTimeout(stall)
    this.#ended.signal.throwIfAborted()
  }

  async #read(): Promise<void> {
    try {
      for await (const frame of readFrames(this.#stream, { maxFrameBytes: MAX_FRAME_BYTES })) {
        const answer = answerCodec.decode(frame)
        if (answer.type === 'refused') throw new CodedError(answer.code, answer.message)
        if (answer.type === 'blocks') throw new CodedError('E_BLOCKS_PROTOCOL', 'the peer answered a push with blocks')
        if (answer.type === 'taken') this.#takes.answer(answer)
        else for (const cid of answer.cids) this.#onStored(cid)
      }
      this.#end(new CodedError('E_STREAM_CLOSED', 'the member closed the stream'))
    } catch (error) {
      this.#end(asError(error))
    }
  }

  #onStored(cid: Uint8Array): void {
    const sent = this.#sent.get(keyOf(cid))
    if (sent === undefined)
      throw new CodedError('E_BLOCKS_PROTOCOL', 'the peer acknowledged a block that was not pushed')
    this.#sent.delete(keyOf(cid))
    this.#bytes -= sent.bytes
    this.#unacknowledged--
    sent.result.resolve()
    this.#opening.resolve()
    this.#opening = Promise.withResolvers()
  }

  #end(error: Error): void {
    if (this.#ended.signal.aborted) return
    this.#signal.removeEventListener('abort', this.#onAbort)
    this.#ended.abort(error)
    for (const { result } of this.#sent.values()) result.reject(error)
    this.#sent.clear()
    this.#takes.end()
    this.#opening.resolve()
  }
}

function asError(error: unknown): Error {
  if (error instanceof CodedError) return error
  return new CodedError('E_STREAM_CLOSED', 'the stream was interrupted', { cause: error })
}
