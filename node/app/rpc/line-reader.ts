const NEWLINE = 0x0a

/** Splits bytes into lines of UTF-8. */
export class LineReader {
  readonly #maxBytes: number
  /** The start of an unfinished line. It is copied, because many tiny chunks would take far more memory than their bytes. */
  #rest: Buffer | undefined
  #length = 0

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  /** @returns false if a line is too long, after which the reader must not be used */
  push(chunk: Buffer, onLine: (line: string) => void): boolean {
    let from = 0
    for (let end = chunk.indexOf(NEWLINE); end !== -1; end = chunk.indexOf(NEWLINE, from)) {
      if (this.#length + end - from > this.#maxBytes) return false
      if (this.#length > 0) this.#keep(chunk.subarray(from, end))
      const line = this.#length > 0 ? this.takeRest() : chunk.toString('utf8', from, end)
      from = end + 1
      onLine(line)
    }
    if (this.#length + chunk.length - from > this.#maxBytes) return false
    if (from < chunk.length) this.#keep(chunk.subarray(from))
    return true
  }

  /** Returns what has come since the last line break. */
  takeRest(): string {
    const line = this.#rest?.toString('utf8', 0, this.#length) ?? ''
    this.#rest = undefined
    this.#length = 0
    return line
  }

  #keep(bytes: Buffer): void {
    const needed = this.#length + bytes.length
    if (this.#rest === undefined || this.#rest.length < needed) {
      const larger = Buffer.allocUnsafe(Math.min(2 * needed, this.#maxBytes))
      this.#rest?.copy(larger, 0, 0, this.#length)
      this.#rest = larger
    }
    this.#length += bytes.copy(this.#rest, this.#length)
  }
}
