import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import { keyOf } from '../../../../protocols/shared/key-of.ts'

/** A decoded directory takes about twenty times the memory of its block, and lives as long as the block is kept. */
const MAX_BYTES = 524_288
const MAX_BLOCKS = 1024

/** The dag-pb blocks that were read last. Every request for a site reads the same directories. */
export class RecentNodes {
  /** In the order of their last use. */
  readonly #blocks = new Map<string, Uint8Array>()
  #bytes = 0

  get(cid: CID): Uint8Array | undefined {
    if (cid.code !== dagPb.code) return undefined
    const key = keyOf(cid.multihash.bytes)
    const bytes = this.#blocks.get(key)
    if (bytes !== undefined && this.#blocks.delete(key)) this.#blocks.set(key, bytes)
    return bytes
  }

  /** @param bytes - must have been verified */
  keep(cid: CID, bytes: Uint8Array): void {
    if (cid.code !== dagPb.code || bytes.length > MAX_BYTES / 2 || this.get(cid) !== undefined) return
    // A view would keep a larger buffer in memory.
    this.#blocks.set(keyOf(cid.multihash.bytes), new Uint8Array(bytes))
    this.#bytes += bytes.length
    for (const [key, oldest] of this.#blocks) {
      if (this.#bytes <= MAX_BYTES && this.#blocks.size <= MAX_BLOCKS) break
      this.#blocks.delete(key)
      this.#bytes -= oldest.length
    }
  }
}
