/** Decides where a file is cut into pieces. The content chooses the cuts, so an insertion changes only the pieces around it. */
import { hash, hkdfSync } from 'node:crypto'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { MAX_PIECE_BYTES, type Piece } from './listing.ts'

const MIB = 1_048_576
/** The links to a file's pieces must fit in one block. */
export const MAX_PIECES = 16_384
/** A larger file gets larger pieces, because each edit rewrites the list of all its pieces. */
const USUAL_PIECES = 4096
/** The rolling hash depends on this many bytes. */
const WINDOW_BYTES = 32

interface Cutting {
  secret: Uint8Array
  cutKey?: Uint8Array | undefined
  size: number
  like: readonly Piece[]
}

export interface Cut {
  /** These bytes are overwritten when the next cut is asked for. */
  bytes: Buffer
  hash: string
  offset: number
}

/** The table of the rolling hash. It does not reveal the secret, so a guest may have it. */
export const cutKeyOf = (secret: Uint8Array): Uint8Array =>
  new Uint8Array(hkdfSync('sha256', secret, '', 'kairos/folder-cuts/1', 1024))

export const hashOfPiece = (bytes: Uint8Array): string => hash('sha256', bytes, 'base64url')

/** Holds the bytes from the last cut on, in one buffer that is reused. */
class Unread {
  offset = 0
  readonly #chunks: AsyncIterator<Uint8Array>
  #buffer = Buffer.alloc(0)
  #start = 0
  #end = 0

  constructor(chunks: AsyncIterator<Uint8Array>) {
    this.#chunks = chunks
  }

  /** Returns at least so many bytes, unless the content ends before. */
  async peek(length: number): Promise<Buffer> {
    while (this.#end - this.#start < length) {
      const { done, value } = await this.#chunks.next()
      if (done === true) break
      if (this.#end + value.length > this.#buffer.length) this.#makeRoom(value.length)
      // `set` would copy from shared memory in small atomic steps.
      if (value.length > 0) this.#buffer.fill(value, this.#end, this.#end + value.length)
      this.#end += value.length
    }
    return this.#buffer.subarray(this.#start, this.#end)
  }

  skip(length: number): void {
    this.#start += length
    this.offset += length
  }

  #makeRoom(more: number): void {
    const kept = this.#buffer.subarray(this.#start, this.#end)
    if (kept.length + more > this.#buffer.length) this.#buffer = Buffer.allocUnsafe(2 * kept.length + more)
    kept.copy(this.#buffer)
    ;[this.#start, this.#end] = [0, kept.length]
  }
}

/** Returns the first place after `from` at which the top bits of the gear hash are zero, or -1. */
function findCut(bytes: Buffer, from: number, gear: Int32Array, bits: number): number {
  const [end, mask] = [bytes.length, -1 << (32 - bits)]
  let rolling = 0
  for (let at = from - WINDOW_BYTES; at < from; at++) rolling = ((rolling << 1) + gear[bytes[at]!]!) | 0
  for (let at = from; at < end; at++) {
    rolling = ((rolling << 1) + gear[bytes[at]!]!) | 0
    if ((rolling & mask) === 0) return at + 1
  }
  return -1
}

/** A piece has at least `least` bytes, and on average half as many again. */
async function lengthByContent(unread: Unread, least: number, most: number, gear: () => Int32Array): Promise<number> {
  const bits = Math.floor(Math.log2(least)) - 1
  for (let from = Math.min(least, most); ;) {
    const bytes = (await unread.peek(from + 1)).subarray(0, most)
    if (bytes.length <= from) return bytes.length
    const found = findCut(bytes, from, gear(), bits)
    if (found >= 0) return found
    from = bytes.length
  }
}

/** Maps the offsets of the pieces of 16 MiB, which release 1d45bbe cuts without regard to content, to their numbers. */
function fixedCutsOf(pieces: readonly Piece[]): Map<number, number> {
  const starts = new Map<number, number>()
  let offset = 0
  for (const [index, { size }] of pieces.slice(0, -1).entries()) {
    if (size === undefined) starts.set(offset, index)
    offset += size ?? MAX_PIECE_BYTES
  }
  return starts
}

/**
 * Cuts content of about `size` bytes, and keeps the cuts of `like` while they match. The rolling hash is keyed with
 * `cutKey`, or else with that of `secret`, so a host cannot recognise a known file by the lengths of its pieces.
 */
export async function* cut(
  content: AsyncIterable<Uint8Array>,
  { secret, cutKey, size, like }: Cutting,
): AsyncGenerator<Cut> {
  const chunks = content[Symbol.asyncIterator]()
  const unread = new Unread(chunks)
  let table: Int32Array | undefined
  const gear = (): Int32Array => (table ??= new Int32Array(Uint8Array.from(cutKey ?? cutKeyOf(secret)).buffer))
  const [numbers, fixed] = [new Map(like.map((piece, index) => [piece.hash, index])), fixedCutsOf(like)]
  const usual = MIB * Math.min(8, 2 ** Math.ceil(Math.log2(Math.max(1, size / USUAL_PIECES / MIB))))
  let expected = 0
  try {
    for (let count = 0; count === 0 || (await unread.peek(1)).length > 0; count++) {
      const { offset } = unread
      // Shorter pieces than this would use up the links before the file ends.
      const needed = Math.ceil((size - offset) / (MAX_PIECES - count))
      if (count === MAX_PIECES || needed > MAX_PIECE_BYTES)
        throw new CodedError('E_FOLDER_LIMIT', 'a file can have at most 256 GiB')
      expected = fixed.get(offset) ?? expected
      let length = expected < like.length - 1 ? (like[expected]!.size ?? MAX_PIECE_BYTES) : 0
      let bytes = (await unread.peek(length)).subarray(0, length)
      let digest = length > 0 && length >= needed && bytes.length === length ? hashOfPiece(bytes) : undefined
      if (digest === undefined || digest !== like[expected]!.hash) {
        const least = Math.max(usual, needed)
        const nextFixed = fixed.keys().find((start) => start > offset && start - offset >= needed) ?? Infinity
        length = await lengthByContent(unread, least, Math.min(4 * least, MAX_PIECE_BYTES, nextFixed - offset), gear)
        bytes = (await unread.peek(length)).subarray(0, length)
        digest = hashOfPiece(bytes)
        expected = numbers.get(digest) ?? Infinity
      }
      expected++
      yield { bytes, hash: digest, offset }
      unread.skip(length)
    }
  } finally {
    await chunks.return?.()
  }
}
