import { TREE_DEPTH } from '../../../protocols/registers/index.ts'
import { idOf } from './entry.ts'

export const DIGITS = '0123456789abcdef'.split('')

interface TreeNode {
  count: number
  digest: string | undefined
  ids?: Set<string>
}

/** A Merkle tree over the prefixes of ids. Two replicas find their differences by descending where digests differ. */
export class HashTree {
  readonly #nodes = new Map<string, TreeNode>()

  /** @param id - must not be in the tree */
  add(id: string): void {
    ;(this.#change(id, 1).ids ??= new Set()).add(id)
  }

  /** @param id - must be in the tree */
  delete(id: string): void {
    this.#change(id, -1).ids?.delete(id)
  }

  count(prefix: string): number {
    return this.#nodes.get(prefix)?.count ?? 0
  }

  ids(prefix: string): string[] {
    if (this.count(prefix) === 0) return []
    if (prefix.length === TREE_DEPTH) return [...this.#nodes.get(prefix)!.ids!]
    return DIGITS.flatMap((digit) => this.ids(prefix + digit))
  }

  digest(prefix: string): string {
    const node = this.#nodes.get(prefix)
    if (node === undefined) return ''
    return (node.digest ??= idOf(
      prefix.length === TREE_DEPTH
        ? this.ids(prefix).sort().join('')
        : DIGITS.map((digit) => this.digest(prefix + digit)).join(),
    ))
  }

  /** @returns the leaf */
  #change(id: string, by: number): TreeNode {
    for (let length = 0; ; length++) {
      const prefix = id.slice(0, length)
      const node = this.#nodes.get(prefix) ?? { count: 0, digest: undefined }
      node.count += by
      node.digest = undefined
      if (node.count === 0) this.#nodes.delete(prefix)
      else this.#nodes.set(prefix, node)
      if (length === TREE_DEPTH) return node
    }
  }
}
