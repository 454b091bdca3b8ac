import { hash } from 'node:crypto'
import { tagOf, type NodeRef } from '../../../../consensus/cell-state/index.ts'
import type { NodeStore } from './node-store.ts'

/**
 * Finds the blocks of some stored trees by their hashes. It is built in memory when a snapshot is sent or received,
 * with about 30 bytes for each block, so that ordinary writes need not maintain an index.
 */
export class BlockIndex {
  readonly #nodes: NodeStore
  /** For each bucket, the position of its last block plus one. */
  readonly #buckets: Uint32Array
  readonly #previous: number[] = []
  readonly #tags: number[] = []
  readonly #ids: number[] = []

  private constructor(nodes: NodeStore, entries: number) {
    this.#nodes = nodes
    this.#buckets = new Uint32Array(1024 + Math.min(entries >>> 4, 1 << 22))
  }

  /** The caller must keep the roots from being swept while it uses the index. */
  static async of(nodes: NodeStore, roots: readonly NodeRef[], signal: AbortSignal): Promise<BlockIndex> {
    const index = new BlockIndex(
      nodes,
      roots.reduce((sum, { count }) => sum + count, 0),
    )
    await nodes.walk(roots, ({ id, tag }) => index.#add(id, tag), signal)
    return index
  }

  find(digest: Uint8Array): { id: number; block: Uint8Array } | undefined {
    const tag = tagOf(digest)
    for (let at = this.#buckets[this.#bucketOf(tag)]! - 1; at >= 0; at = this.#previous[at]! - 1) {
      if (this.#tags[at] !== tag) continue
      const id = this.#ids[at]!
      const block = this.#nodes.block(id)
      if (hash('sha256', block, 'buffer').equals(digest)) return { id, block }
    }
    return undefined
  }

  #add(id: number, tag: number): void {
    const bucket = this.#bucketOf(tag)
    this.#previous.push(this.#buckets[bucket]!)
    this.#tags.push(tag)
    this.#buckets[bucket] = this.#ids.push(id)
  }

  #bucketOf(tag: number): number {
    return (tag >>> 0) % this.#buckets.length
  }
}
