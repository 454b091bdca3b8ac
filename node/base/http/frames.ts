// This file also runs in browsers, so it must not use Node's modules.

/**
 * A proxy may pass on a stream that was cut as if it were complete: nginx speaks HTTP/1.0 to the node unless told
 * otherwise, and there a closed connection ends the body. A client that sends this header with the value `1` gets
 * streamed answers in frames, with the same header, and can then detect a cut itself. docs/operate/proxies.md describes the format.
 */
export const FRAMES_HEADER = 'kairos-frames'

const HEAD_BYTES = 5
const DATA = 0
/** The last frame. It is empty after success; after a failure it holds the error document. */
const END = 1
const MAX_END_BYTES = 1_048_576

/** The bytes that go before `length` bytes of data. A frame without data keeps a silent connection open. */
export function dataHead(length: number): Uint8Array {
  return headOf(DATA, length)
}

/** @param error - the error document, as JSON; empty after success */
export function endFrame(error = ''): Uint8Array {
  const text = new TextEncoder().encode(error)
  const frame = new Uint8Array(HEAD_BYTES + text.length)
  frame.set(headOf(END, text.length))
  frame.set(text, HEAD_BYTES)
  return frame
}

function headOf(kind: number, length: number): Uint8Array {
  const head = Uint8Array.of(kind, 0, 0, 0, 0)
  new DataView(head.buffer).setUint32(1, length)
  return head
}

/** Decodes the frames of an answer from chunks of any size. */
export class FrameReader {
  #head: number[] = []
  #kind = DATA
  /** Bytes of the current frame that are still to come. */
  #left = 0
  readonly #end: number[] = []
  #isBroken = false

  /** @returns the data in this piece, without copying it */
  read(piece: Uint8Array): Uint8Array[] {
    const data: Uint8Array[] = []
    for (let at = 0; at < piece.length && !this.#isBroken;) {
      if (this.#left === 0) {
        this.#readHead(piece[at++]!)
        continue
      }
      const part = piece.subarray(at, at + this.#left)
      if (this.#kind === DATA) data.push(part)
      else for (const byte of part) this.#end.push(byte)
      this.#left -= part.length
      at += part.length
    }
    return data
  }

  /** The content of the last frame. It is undefined if the answer was cut or is not framed. */
  get end(): string | undefined {
    const isComplete = this.#kind === END && this.#left === 0 && !this.#isBroken
    return isComplete ? new TextDecoder().decode(Uint8Array.from(this.#end)) : undefined
  }

  #readHead(byte: number): void {
    if (this.#kind === END) this.#isBroken = true
    if (this.#head.push(byte) < HEAD_BYTES) return
    const head = new DataView(Uint8Array.from(this.#head.splice(0)).buffer)
    this.#kind = head.getUint8(0)
    this.#left = head.getUint32(1)
    if (this.#kind > END || (this.#kind === END && this.#left > MAX_END_BYTES)) this.#isBroken = true
  }
}
