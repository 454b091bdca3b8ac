import { Uint8ArrayList } from 'uint8arraylist'
import { countBuffers } from '../../base/host/heap.ts'
import { USUAL_LAYOUT } from './layout.ts'

/** The pool to which a reader's buffer returns when a leaf that filled all of it has been stored. */
const pools = new WeakMap<ArrayBufferLike, Uint8Array[]>()

/** Returns a buffer for a reader whose chunks have the size of a leaf. The reader must not touch a chunk that it has yielded. */
export function takeLeafBuffer(pool: Uint8Array[]): Uint8Array {
  if (pool.length === 0) countBuffers(USUAL_LAYOUT.leafBytes)
  const buffer = pool.pop() ?? new Uint8Array(USUAL_LAYOUT.leafBytes)
  pools.set(buffer.buffer, pool)
  return buffer
}

/**
 * Cuts the files of one `add` into leaves, in buffers that are used again. With a new buffer for each leaf, V8 would collect
 * the whole heap every 32 MiB.
 */
export class Chunker {
  readonly #lent = new WeakSet<Uint8Array>()
  readonly #free: Uint8Array[] = []
  readonly #leafBytes: number

  constructor(leafBytes = USUAL_LAYOUT.leafBytes) {
    this.#leafBytes = leafBytes
  }

  /** An empty file has one empty leaf. */
  async *cut(file: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const rest = new Uint8ArrayList()
    let leaves = 0
    for await (const piece of file) {
      rest.append(piece)
      for (; rest.byteLength >= this.#leafBytes; leaves++) {
        const leaf = this.#join([...rest.sublist(0, this.#leafBytes)])
        rest.consume(this.#leafBytes)
        yield leaf
      }
    }
    if (leaves === 0 || rest.byteLength > 0) yield rest.subarray()
  }

  /** Recycles a block that nobody reads any more. A block in a foreign buffer is ignored. */
  recycle(block: Uint8Array): void {
    if (this.#lent.delete(block)) this.#free.push(block)
    else if (block.byteLength === block.buffer.byteLength) {
      pools.get(block.buffer)?.push(block)
      pools.delete(block.buffer)
    }
  }

  #join(pieces: Uint8Array[]): Uint8Array {
    if (pieces.length === 1) return pieces[0]!
    const leaf = this.#free.pop() ?? new Uint8Array(this.#leafBytes)
    let at = 0
    for (const piece of pieces.splice(0)) {
      leaf.set(piece, at)
      at += piece.byteLength
    }
    countBuffers(this.#leafBytes)
    this.#lent.add(leaf)
    return leaf
  }
}
