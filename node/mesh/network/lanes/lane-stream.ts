import type { AbortOptions, Stream } from '@libp2p/interface'
import { AbstractStream, type SendResult } from '@libp2p/utils'
import type { Uint8ArrayList } from 'uint8arraylist'
import { LANE_PROTOCOLS, PUSH_WINDOW_BYTES, WORTH_BYTES } from '../../../../protocols/lane/constants.ts'
import { CONTROL, controlCodec, type Control, type Offer } from '../../../../protocols/lane/index.ts'
import { drained } from '../../../../protocols/shared/drain.ts'
import { asError, CodedError } from '../../../../protocols/shared/errors.ts'
import { readFrames, sendFrame, type FramedStream, type FrameOptions } from '../../../../protocols/shared/frames.ts'
import { malformed, type Lane, type LaneInit } from './lane.ts'

/** TLS hands over 16 KiB at a time, and listeners only want to know that the peer is not silent. */
const NOTIFY_EVERY_MS = 10

export type LaneEvents = Pick<LaneInit, 'onDrain' | 'onEnd' | 'onClose'> & { onData(): void }

/** How one end gets a lane. Each function returns undefined if it may have none now. The signal aborts with the stream. */
export type LaneSource =
  | { offer(events: LaneEvents, signal: AbortSignal): { offer: Offer; lane: Promise<Lane | undefined> } | undefined }
  | { dial(offer: Offer, events: LaneEvents): Lane | undefined }

/** A stream of blocks that begins on libp2p and moves to a lane. Each `send` must hand it whole frames. */
export class LaneStream extends AbstractStream implements FramedStream {
  readonly pushWindowBytes = this.protocol === LANE_PROTOCOLS[0] ? PUSH_WINDOW_BYTES : undefined
  readonly hasTakes = this.protocol === LANE_PROTOCOLS[0]
  readonly #inner: Stream
  readonly #source: LaneSource
  readonly #closed = new AbortController()
  #lane: Lane | undefined
  #carriedBytes = 0
  #notifiedAt = -Infinity
  #isOffered = false
  /** Whether this end sends on the lane. */
  #hasMoved = false
  readonly #events: LaneEvents = {
    onData: () => {
      const now = performance.now()
      if (now - this.#notifiedAt < NOTIFY_EVERY_MS) return
      this.#notifiedAt = now
      this.safeDispatchEvent('message')
    },
    onDrain: () => this.onMuxerDrain(),
    onEnd: () => this.onRemoteCloseWrite(),
    // A lane that fails before the move has cost nothing.
    onClose: (error) => this.#hasMoved && this.abort(error),
  }

  constructor(inner: Stream, source: LaneSource) {
    super({ id: inner.id, protocol: inner.protocol, direction: inner.direction, log: inner.log })
    this.#inner = inner
    this.#source = source
    inner.addEventListener('close', ({ error }) => {
      if (error !== undefined || this.#hasMoved) this.abort(error ?? closed())
      else this.onTransportClosed()
    })
    this.addEventListener('close', ({ error }) => {
      this.#closed.abort()
      this.#lane?.close(error ?? closed())
      // A reset could overtake the last bytes of the lane.
      if (error === undefined) inner.close().catch((failure: unknown) => inner.abort(asError(failure)))
    })
  }

  override get writeBufferLength(): number {
    return super.writeBufferLength + this.#inner.writeBufferLength
  }

  async *frames(options: FrameOptions): AsyncGenerator<Uint8Array> {
    const abort = (): void => this.abort(new CodedError('E_ABORTED', 'cancelled', { cause: options.signal?.reason }))
    options.signal?.addEventListener('abort', abort)
    this.#inner.addEventListener('message', this.#events.onData)
    const frames = readFrames(this.#inner, options)
    let isComplete = false
    try {
      const lane = yield* this.#untilMoved(frames)
      if (lane === undefined) this.onRemoteCloseWrite()
      else {
        frames.next().then(({ done }) => done === true || this.abort(malformed('a frame beside its lane')), abort)
        for (let frame; (frame = await lane.next()) !== undefined;) yield frame
      }
      isComplete = true
    } finally {
      options.signal?.removeEventListener('abort', abort)
      if (!isComplete) this.abort(new CodedError('E_STREAM_ABANDONED', 'the reader left'))
      frames.return(undefined).catch(() => undefined)
    }
  }

  sendData(data: Uint8ArrayList): SendResult {
    if (this.#hasMoved) return this.#lane!.send(data)
    this.#count(data.byteLength)
    const canSendMore = this.#inner.send(data)
    // A failure also closes the stream.
    if (!canSendMore) drained(this.#inner).then(this.#events.onDrain, () => undefined)
    return { sentBytes: data.byteLength, canSendMore }
  }

  sendReset(error: Error): void {
    this.#inner.abort(error)
  }

  sendCloseWrite(options?: AbortOptions): Promise<void> {
    return this.#hasMoved ? this.#lane!.end() : this.#inner.close(options)
  }

  // The reader of `frames` holds the peer back by not reading.
  async sendCloseRead(): Promise<void> {}
  sendPause(): void {}
  sendResume(): void {}

  /** @returns the lane on which the peer goes on, or undefined if it has closed its side */
  async *#untilMoved(frames: AsyncGenerator<Uint8Array>): AsyncGenerator<Uint8Array, Lane | undefined> {
    for (let next = await frames.next(); next.done !== true; next = await frames.next()) {
      if (next.value[0] !== CONTROL) {
        this.#count(next.value.byteLength)
        yield next.value
        continue
      }
      const control = controlCodec.decode(next.value.subarray(1))
      if (control.type === 'offer') this.#onOffer(control)
      else if (this.#lane === undefined) throw malformed('a move without a lane')
      else {
        this.#move()
        return this.#lane
      }
    }
    return undefined
  }

  #count(bytes: number): void {
    this.#carriedBytes += bytes
    if (this.#carriedBytes < WORTH_BYTES || this.#isOffered || !('offer' in this.#source) || !this.#isWritable) return
    const offered = this.#source.offer(this.#events, this.#closed.signal)
    if (offered === undefined) return
    this.#isOffered = true
    this.#sendControl(offered.offer)
    offered.lane
      .then((lane) => {
        if (!this.#isWritable) return lane?.close(closed())
        this.#lane = lane
        return lane && this.#move()
      })
      .catch((error: unknown) => this.abort(asError(error)))
  }

  #onOffer(offer: Offer): void {
    if (this.#isOffered || !('dial' in this.#source)) throw malformed('an unexpected offer of a lane')
    this.#isOffered = true
    if (this.status === 'open') this.#lane = this.#source.dial(offer, this.#events)
  }

  #move(): void {
    if (this.#hasMoved || !this.#isWritable) return
    this.#sendControl({ type: 'moved' })
    this.#hasMoved = true
    // A new connection starts slowly, so it must not also wait for the frame that libp2p is still sending.
    this.onMuxerDrain()
  }

  get #isWritable(): boolean {
    return this.writeStatus === 'writable' && this.#inner.writeStatus === 'writable'
  }

  #sendControl(control: Control): void {
    sendFrame(this.#inner, Uint8Array.of(CONTROL, ...controlCodec.encode(control)))
  }
}

const closed = (): CodedError => new CodedError('E_STREAM_CLOSED', 'the stream was closed')
