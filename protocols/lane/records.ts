import { CodedError } from '../shared/errors.ts'
import { MAX_PREFIX_BYTES } from '../shared/frame-bytes.ts'

const RECORD = { data: 0, marker: 1, answer: 2, end: 3 } as const
export const MAX_RECORD_BYTES = 0xff_ffff
const HEAD_BYTES = 4

/** @param length - of the bytes that follow, which only a record of data has */
export function recordHead(type: keyof typeof RECORD, length = 0): Buffer {
  const head = Buffer.allocUnsafe(HEAD_BYTES)
  head.writeUInt32BE(RECORD[type] * 2 ** 24 + length)
  return head
}

export interface RecordListener {
  /** Each frame has a buffer of its own, which its reader may free. */
  frame(bytes: Uint8Array): void
  /** Returns the memory for the next frame, with any content. */
  allocate(length: number): Uint8Array
  marker(): void
  answer(): void
  end(): void
}

/** Splits the bytes of a lane into records, and copies their data straight into the frames that it belongs to. */
export class RecordReader {
  readonly #maxFrameBytes: number
  readonly #listener: RecordListener
  #head = 0
  #headBytes = 0
  /** The bytes of the current record that are still to come. */
  #left = 0
  #length = 0
  #prefixBytes = 0
  #frame: Uint8Array | undefined
  #filled = 0
  #isEnded = false

  constructor(maxFrameBytes: number, listener: RecordListener) {
    this.#maxFrameBytes = maxFrameBytes
    this.#listener = listener
  }

  get isInsideFrame(): boolean {
    return this.#prefixBytes > 0
  }

  /**
   * Keeps no reference to the chunk.
   *
   * @returns how many of its bytes belong to frames
   * @throws {CodedError} E_FRAME_MALFORMED, E_FRAME_TOO_LARGE, E_FRAME_TRUNCATED
   */
  push(chunk: Uint8Array): number {
    let dataBytes = 0
    for (let at = 0; at < chunk.length;) {
      if (this.#left === 0) {
        this.#onHeadByte(chunk[at++]!)
        continue
      }
      const taken = this.#onData(chunk.subarray(at, at + this.#left))
      at += taken
      dataBytes += taken
      this.#left -= taken
    }
    return dataBytes
  }

  #onHeadByte(byte: number): void {
    this.#head = this.#head * 256 + byte
    if (++this.#headBytes < HEAD_BYTES) return
    const [type, length] = [this.#head >>> 24, this.#head & MAX_RECORD_BYTES]
    this.#head = this.#headBytes = 0
    if (type > RECORD.end || (length > 0 && type !== RECORD.data)) throw malformed('an unknown record')
    if (this.#isEnded && (length > 0 || type === RECORD.end)) throw malformed('a record after its end')
    if (type === RECORD.data) this.#left = length
    else if (type === RECORD.marker) this.#listener.marker()
    else if (type === RECORD.answer) this.#listener.answer()
    else if (this.isInsideFrame) throw new CodedError('E_FRAME_TRUNCATED', 'the lane ended inside a frame')
    else {
      this.#isEnded = true
      this.#listener.end()
    }
  }

  /** @returns how many of the bytes it has taken */
  #onData(data: Uint8Array): number {
    const taken = this.#frame === undefined ? 1 : Math.min(data.length, this.#frame.length - this.#filled)
    if (this.#frame === undefined) this.#onPrefixByte(data[0]!)
    else {
      this.#frame.set(data.subarray(0, taken), this.#filled)
      this.#filled += taken
    }
    const frame = this.#frame
    if (frame?.length === this.#filled) {
      this.#frame = undefined
      this.#filled = this.#length = this.#prefixBytes = 0
      this.#listener.frame(frame)
    }
    return taken
  }

  #onPrefixByte(byte: number): void {
    this.#length += (byte & 0x7f) * 128 ** this.#prefixBytes++
    if (this.#length > this.#maxFrameBytes || (byte >= 0x80 && this.#prefixBytes === MAX_PREFIX_BYTES))
      throw new CodedError('E_FRAME_TOO_LARGE', `a frame is over the limit of ${this.#maxFrameBytes} bytes`)
    if (byte < 0x80) this.#frame = this.#listener.allocate(this.#length)
  }
}

function malformed(what: string): CodedError {
  return new CodedError('E_FRAME_MALFORMED', `the lane carried ${what}`)
}
