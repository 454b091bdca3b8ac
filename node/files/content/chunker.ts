import { Uint8ArrayList } from 'uint8arraylist'
import { fillsPooled, freeBuffer, takeBuffer } from '../../base/host/block-buffers.ts'
import { countBuffers } from '../../base/host/heap.ts'
import { USUAL_LAYOUT } from './layout.ts'

/** Cuts the files of one `add` into leaves. It takes over a chunk of pooled memory that is a whole leaf. */
export class Chunker {
  readonly #joined = new WeakSet<Uint8Array>()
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

  /** Frees a block that nobody reads any more. A block in a foreign buffer is ignored. */
  free(block: Uint8Array): void {
    if (this.#joined.delete(block) || fillsPooled(block)) freeBuffer(block)
  }

  #join(pieces: Uint8Array[]): Uint8Array {
    if (pieces.length === 1) return pieces[0]!
    const leaf = takeBuffer(this.#leafBytes)
    let at = 0
    for (const piece of pieces.splice(0)) {
      leaf.set(piece, at)
      at += piece.byteLength
    }
    countBuffers(this.#leafBytes)
    this.#joined.add(leaf)
    return leaf
  }
}
