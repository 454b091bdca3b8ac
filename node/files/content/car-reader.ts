import { CodedError } from '../../../protocols/shared/errors.ts'
import { takeBuffer } from '../../base/host/block-buffers.ts'
import { countBuffers } from '../../base/host/heap.ts'
import { MAX_BLOCK_BYTES } from './constants.ts'

const UNZEROED_FROM_BYTES = 65_536

type BytesReader = Parameters<typeof import('@ipld/car/decoder').createDecoder>[0]

/**
 * Supplies the bytes of a CAR archive to its decoder. Each block is copied once, into a buffer of its own. An archive may
 * state any length, but no more than a block is read into memory for it.
 */
export function carReader(content: AsyncIterable<Uint8Array>): BytesReader {
  return new CarReader(content[Symbol.asyncIterator]())
}

class CarReader implements BytesReader {
  pos = 0
  readonly #source: AsyncIterator<Uint8Array>
  readonly #chunks: Uint8Array[] = []
  /** The bytes at the start of the chunks that have been passed. After a seek they may not have arrived yet. */
  #passed = 0
  #buffered = 0

  constructor(source: AsyncIterator<Uint8Array>) {
    this.#source = source
  }

  async upTo(length: number): Promise<Uint8Array> {
    const size = await this.#fill(length)
    const bytes = size < UNZEROED_FROM_BYTES ? new Uint8Array(size) : takeBuffer(size)
    for (let [at, index, from] = [0, 0, this.#passed]; at < bytes.length; index++, from = 0) {
      const part = this.#chunks[index]!.subarray(from, from + bytes.length - at)
      bytes.set(part, at)
      at += part.length
    }
    return bytes
  }

  async exactly(length: number, seek = false): Promise<Uint8Array> {
    if (length > MAX_BLOCK_BYTES)
      throw new CodedError('E_BLOCK_TOO_LARGE', `the archive has a block of ${length} bytes, over the limit of 2 MiB`)
    const bytes = await this.upTo(requireLength(length))
    if (bytes.length < length) throw new Error('Unexpected end of data')
    if (seek) this.seek(length)
    return bytes
  }

  seek(length: number): void {
    this.pos += requireLength(length)
    this.#passed += length
  }

  /** @returns `length`, or the bytes that are left if the archive ends before */
  async #fill(length: number): Promise<number> {
    for (;;) {
      let count = 0
      for (; count < this.#chunks.length && this.#chunks[count]!.length <= this.#passed; count++) {
        this.#passed -= this.#chunks[count]!.length
        this.#buffered -= this.#chunks[count]!.length
      }
      if (count > 0) this.#chunks.splice(0, count)
      if (this.#buffered - this.#passed >= length) return length
      const { done, value } = await this.#source.next()
      if (done === true) return Math.max(0, this.#buffered - this.#passed)
      this.#chunks.push(value)
      this.#buffered += value.length
      countBuffers(value.length)
    }
  }
}

function requireLength(length: number): number {
  if (length < 0) throw new Error('a section is shorter than its own header')
  return length
}
