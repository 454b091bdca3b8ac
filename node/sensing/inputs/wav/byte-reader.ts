/** Reads a stream in pieces of any length. A piece is shorter than asked for only at the end of the stream. */
export class ByteReader {
  /** How many bytes have been taken. */
  position = 0
  readonly #source: AsyncIterator<Uint8Array | string>
  #held: Buffer = Buffer.alloc(0)

  constructor(source: AsyncIterable<Uint8Array | string>) {
    this.#source = source[Symbol.asyncIterator]()
  }

  /** Waits for at least this many bytes, and returns all that have arrived without taking them. */
  async peek(least: number): Promise<Buffer> {
    while (this.#held.length < least) {
      const { done, value } = await this.#source.next()
      if (done === true) break
      this.#held = Buffer.concat([this.#held, typeof value === 'string' ? Buffer.from(value) : value])
    }
    return this.#held
  }

  async take(length: number): Promise<Buffer> {
    const piece = (await this.peek(length)).subarray(0, length)
    this.#held = this.#held.subarray(length)
    this.position += piece.length
    return piece
  }

  async skipTo(position: number): Promise<void> {
    while (this.position < position && (await this.peek(1)).length > 0)
      await this.take(Math.min(position - this.position, this.#held.length))
  }

  async *takeRest(): AsyncGenerator<Uint8Array> {
    while ((await this.peek(1)).length > 0) yield this.take(this.#held.length)
  }

  /** Tells the source to end, without waiting for a pipe that may be silent. */
  close(): void {
    this.#source.return?.().catch(() => undefined)
  }
}
