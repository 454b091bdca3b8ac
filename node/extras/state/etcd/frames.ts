import { GrpcError } from './status.ts'

const PREFIX_BYTES = 5

/** Splits the bytes of a gRPC stream into messages. A message that is too large is refused by its prefix. */
export class FrameReader {
  readonly #maxBytes: number
  #chunks: Buffer[] = []
  #size = 0
  /** Nothing can be done until this many bytes have arrived. */
  #needed = PREFIX_BYTES

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  /** The bytes of a message that is not complete yet. */
  get pendingBytes(): number {
    return this.#size
  }

  /** @throws {GrpcError} */
  read(chunk: Buffer): Buffer[] {
    // A chunk may be a small slice of a large buffer, which it would keep alive.
    const isWaiting = (this.#size += chunk.length) < this.#needed
    this.#chunks.push(isWaiting ? Buffer.from(chunk) : chunk)
    if (isWaiting) {
      if (this.#chunks.length > 1024) this.#chunks = [Buffer.concat(this.#chunks)]
      return []
    }
    const messages: Buffer[] = []
    let rest = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks)
    while (rest.length >= (this.#needed = this.#frameBytes(rest))) {
      messages.push(rest.subarray(PREFIX_BYTES, this.#needed))
      rest = rest.subarray(this.#needed)
    }
    this.#chunks = rest.length === 0 ? [] : [Buffer.from(rest)]
    this.#size = rest.length
    return messages
  }

  #frameBytes(bytes: Buffer): number {
    if (bytes.length < PREFIX_BYTES) return PREFIX_BYTES
    if (bytes[0] !== 0) throw new GrpcError('Unimplemented', 'kairos: compressed messages are not supported')
    const length = bytes.readUInt32BE(1)
    if (length <= this.#maxBytes) return PREFIX_BYTES + length
    throw new GrpcError('ResourceExhausted', `grpc: received message larger than max (${length} vs. ${this.#maxBytes})`)
  }
}
