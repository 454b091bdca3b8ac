import type { Socket } from 'node:net'
import type { SendResult } from '@libp2p/utils'
import type { Uint8ArrayList } from 'uint8arraylist'
import { MAX_FRAME_BYTES } from '../../../../protocols/blocks/constants.ts'
import * as limits from '../../../../protocols/lane/constants.ts'
import { MAX_RECORD_BYTES, recordHead, RecordReader } from '../../../../protocols/lane/index.ts'
import { asError, CodedError } from '../../../../protocols/shared/errors.ts'
import { afterSending, isPooled, takeBuffer } from '../../../base/host/block-buffers.ts'
import { countBuffers } from '../../../base/host/heap.ts'
import { Pacer } from '../transport/pacer.ts'
import type { Direction } from '../transport/line-limits.ts'
import type { RateLimit } from '../transport/rate-limit.ts'

/** More than this is not handed to a socket that has yet to send it. */
const MAX_UNSENT_BYTES = 1_048_576

export interface LaneInit {
  findLimit(direction: Direction): RateLimit | undefined
  /** The queueing delay that blocks may cause on the way to the peer. */
  slackMs(): number
  received(bytes: number): void
  sent(bytes: number): void
  /** There may be room to send again. */
  onDrain(): void
  /** The peer has closed its side. */
  onEnd(): void
  /** It is called once, when the socket is gone. @param isBroken - whether the peer or the path has failed */
  onClose(error: Error, isBroken: boolean): void
}

const costOf = (frame: Uint8Array): number => Math.max(frame.length, limits.MIN_FRAME_COST_BYTES)

/** Sends and receives the records of protocols/lane/spec.md on one socket. */
export class Lane {
  readonly #init: LaneInit
  readonly #socket: Socket
  readonly #pacer: Pacer
  readonly #reader: RecordReader
  readonly #markers: number[] = []
  readonly #frames: Uint8Array[] = []
  readonly #keepalive = setInterval(() => this.#tick(), limits.KEEPALIVE_MS).unref()
  /** The limits at which this lane may wait. */
  readonly #limits = new Set<RateLimit>()
  #queuedBytes = 0
  #unsentAnswers = 0
  #silentPeriods = 0
  #hasHeard = false
  #lastBuffer: ArrayBufferLike | undefined
  #isEnded = false
  #closed: Error | undefined
  #changed = Promise.withResolvers<void>()

  /** @param open - returns the socket, whose bytes it hands to `onData` */
  constructor(open: (onData: (chunk: Uint8Array) => void) => Socket, init: LaneInit) {
    this.#init = init
    this.#pacer = new Pacer({
      slackMs: init.slackMs,
      ping: (id) => {
        this.#markers.push(id)
        this.#socket.write(recordHead('marker'))
      },
    })
    this.#reader = new RecordReader(MAX_FRAME_BYTES, {
      frame: (frame) => this.#onFrame(frame),
      // A block ends its frame, so one of whole pages then begins at a page.
      allocate: (length) => takeBuffer(length, 'end'),
      marker: () => this.#answer(),
      answer: () => {
        if (!this.#pacer.answered(this.#markers.shift() ?? -1)) throw malformed('an answer without a marker')
      },
      end: () => {
        this.#isEnded = true
        this.#changed.resolve()
        init.onEnd()
      },
    })
    this.#socket = open((chunk) => this.#onData(chunk))
      .setNoDelay()
      .on('drain', init.onDrain)
      // The event `close` follows.
      .on('error', () => undefined)
      .on('close', () => this.close(interrupted('was interrupted'), this.#isCutOff()))
  }

  /** @returns the next frame, or undefined once the peer has closed its side */
  async next(): Promise<Uint8Array | undefined> {
    while (this.#frames.length === 0) {
      if (this.#isEnded) return undefined
      if (this.#closed !== undefined) throw this.#closed
      await (this.#changed = Promise.withResolvers()).promise
    }
    const frame = this.#frames.shift()!
    this.#queuedBytes -= costOf(frame)
    if (this.#socket.isPaused()) this.#regulate()
    return frame
  }

  /** Sends as much of the data as the link and the upload limit have room for. */
  send(data: Uint8ArrayList): SendResult {
    const [uploadLimit, { onDrain }] = [this.#findLimit('upload'), this.#init]
    const paced = this.#socket.writableLength < MAX_UNSENT_BYTES ? this.#pacer.room(onDrain) : 0
    const room = paced === 0 || uploadLimit === undefined ? paced : Math.min(paced, uploadLimit.room(onDrain))
    if (room === 0) return { sentBytes: 0, canSendMore: false }
    const sentBytes = Math.min(room, data.byteLength, MAX_RECORD_BYTES)
    this.#socket.cork()
    this.#socket.write(recordHead('data', sentBytes))
    for (const part of data.sublist(0, sentBytes)) {
      if (!isPooled(part)) countBuffers(part.length)
      this.#socket.write(part, afterSending(part))
    }
    this.#pacer.sent(sentBytes, onDrain)
    this.#socket.uncork()
    uploadLimit?.sent(sentBytes, onDrain)
    this.#init.sent(sentBytes)
    return { sentBytes, canSendMore: true }
  }

  /** Closes this side. It resolves when all has left this process, or the socket is gone. */
  end(): Promise<void> {
    return new Promise((resolve) => this.#socket.write(recordHead('end'), () => resolve()))
  }

  /** Frames that have arrived can still be read. */
  close(error: Error, isBroken = false): void {
    if (this.#closed !== undefined) return
    this.#closed = error
    clearInterval(this.#keepalive)
    for (const limit of this.#limits) for (const wake of [this.#init.onDrain, this.#regulate]) limit.forget(wake)
    this.#socket.destroy()
    this.#changed.resolve()
    this.#init.onClose(error, isBroken)
  }

  /** A peer that resets its stream closes the socket too, but seldom inside a frame or before its first answer. */
  #isCutOff(): boolean {
    return this.#reader.isInsideFrame || (!this.#hasHeard && this.#markers.length > 0)
  }

  #onData(chunk: Uint8Array): void {
    if (this.#closed !== undefined) return
    this.#silentPeriods = 0
    this.#hasHeard = true
    try {
      const dataBytes = this.#reader.push(chunk)
      if (dataBytes > 0) this.#init.received(dataBytes)
      // A dialled lane reads into the same buffer each time.
      if (chunk.buffer !== this.#lastBuffer) countBuffers(chunk.length)
      this.#lastBuffer = chunk.buffer
      this.#findLimit('download')?.sent(chunk.length, this.#regulate)
      this.#regulate()
    } catch (error) {
      this.close(asError(error), true)
    }
  }

  #findLimit(direction: Direction): RateLimit | undefined {
    const limit = this.#closed === undefined ? this.#init.findLimit(direction) : undefined
    if (limit !== undefined) this.#limits.add(limit)
    return limit
  }

  /** A paused lane answers its markers late, so the sender keeps little in flight and does not fill the line. */
  readonly #regulate = (): void => {
    const isFull = this.#queuedBytes >= limits.MAX_QUEUED_BYTES
    if (isFull || this.#findLimit('download')?.room(this.#regulate) === 0) this.#socket.pause()
    else if (this.#socket.isPaused()) this.#socket.resume()
  }

  #onFrame(frame: Uint8Array): void {
    if (!isPooled(frame)) countBuffers(frame.length)
    this.#frames.push(frame)
    this.#queuedBytes += costOf(frame)
    this.#changed.resolve()
  }

  #answer(): void {
    if (++this.#unsentAnswers > limits.MAX_UNSENT_ANSWERS) throw malformed('markers whose answers are not read')
    this.#socket.write(recordHead('answer'), () => this.#unsentAnswers--)
  }

  /** It counts periods, so a stall of this process is not held against the peer. */
  #tick(): void {
    if (!this.#socket.isPaused() && ++this.#silentPeriods > limits.MAX_SILENT_PERIODS)
      return this.close(interrupted('has fallen silent'), true)
    if (this.#socket.writableLength === 0) this.#socket.write(recordHead('data'))
  }
}

const interrupted = (what: string): CodedError => new CodedError('E_STREAM_CLOSED', `the lane ${what}`)

export const malformed = (what: string): CodedError => new CodedError('E_FRAME_MALFORMED', `the peer sent ${what}`)
