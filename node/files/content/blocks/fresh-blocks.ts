import type { CID } from 'multiformats/cid'
import { keyOf } from '../../../../protocols/shared/key-of.ts'

const MAX_BLOCKS = 8192
const FRESH_MS = 600_000

/** Remembers the large blocks that were just written and synced, which a pin need not read back. */
export class FreshBlocks {
  /** The oldest comes first. */
  readonly #blocks = new Map<string, { code: number; bytes: number; atMs: number }>()

  sizeOf({ code, multihash }: CID): number | undefined {
    const block = this.#blocks.get(keyOf(multihash.bytes))
    return block?.code === code && performance.now() - block.atMs < FRESH_MS ? block.bytes : undefined
  }

  /** Call this once the block is durable. */
  add({ code, multihash }: CID, bytes: number): void {
    const [key, atMs] = [keyOf(multihash.bytes), performance.now()]
    this.#blocks.delete(key)
    for (const [oldest, block] of this.#blocks) {
      if (this.#blocks.size < MAX_BLOCKS && atMs - block.atMs < FRESH_MS) break
      this.#blocks.delete(oldest)
    }
    this.#blocks.set(key, { code, bytes, atMs })
  }

  /** Call this before the block is removed. */
  delete(multihash: Uint8Array): void {
    this.#blocks.delete(keyOf(multihash))
  }
}
