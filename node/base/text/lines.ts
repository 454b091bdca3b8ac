export const [LF, CR] = [10, 13]
const NOTHING = Buffer.alloc(0)

/** Splits bytes at line feeds. A line over the limit is cut to one byte more than the limit. */
export class LineSplitter {
  /** The length of the unfinished line, including what was cut off. */
  heldBytes = 0
  /** The unfinished line is copied, because many tiny chunks would take far more memory than their bytes. */
  #held = NOTHING
  readonly #room: number

  constructor(maxBytes = Infinity) {
    this.#room = maxBytes + 1
  }

  /** @returns the lines that end in this chunk, without their line feeds */
  take(chunk: Uint8Array): Buffer[] {
    const bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length)
    const lines: Buffer[] = []
    let from = 0
    for (let end: number; (end = bytes.indexOf(LF, from)) >= 0; from = end + 1) {
      const part = bytes.subarray(from, Math.min(end, from + this.#room))
      if (this.heldBytes > 0) this.#hold(part)
      lines.push(this.heldBytes > 0 ? this.end() : part)
    }
    if (from < bytes.length) this.#hold(bytes.subarray(from))
    return lines
  }

  /** @returns what has come since the last line feed */
  end(): Buffer {
    const line = this.#held.subarray(0, this.heldBytes)
    this.#held = NOTHING
    this.heldBytes = 0
    return line
  }

  #hold(part: Buffer): void {
    const needed = Math.min(this.heldBytes + part.length, this.#room)
    if (this.#held.length < needed) this.#held = Buffer.concat([this.#held], Math.min(2 * needed, this.#room))
    if (this.heldBytes < this.#room) part.copy(this.#held, this.heldBytes)
    this.heldBytes += part.length
  }
}
