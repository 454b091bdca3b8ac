import { TREE_DEPTH } from '../../../../protocols/registers/index.ts'
import { idOf } from './entry.ts'

export const DIGITS = '0123456789abcdef'.split('')
const ID_CHARS = 32

interface TreeNode {
  count: number
  digest: string | undefined
  /** The sorted ids of a leaf. One text takes far less memory than a set, and the ids of archived entries stay here. */
  ids: string
}

/** Returns the offset of the first id that is not less than this one. */
function placeOf(ids: string, id: string): number {
  let [low, high] = [0, ids.length / ID_CHARS]
  while (low < high) {
    const middle = (low + high) >> 1
    if (ids.slice(middle * ID_CHARS, (middle + 1) * ID_CHARS) < id) low = middle + 1
    else high = middle
  }
  return low * ID_CHARS
}

/** A Merkle tree over the prefixes of ids. Two replicas find their differences by descending where digests differ. */
export class HashTree {
  readonly #nodes = new Map<string, TreeNode>()

  /** @param id - must not be in the tree */
  add(id: string): void {
    const leaf = this.#change(id, 1)
    const at = placeOf(leaf.ids, id)
    leaf.ids = [leaf.ids.slice(0, at), id, leaf.ids.slice(at)].join('')
  }

  /** @param id - must be in the tree */
  delete(id: string): void {
    const leaf = this.#change(id, -1)
    const at = placeOf(leaf.ids, id)
    leaf.ids = leaf.ids.slice(0, at) + leaf.ids.slice(at + ID_CHARS)
  }

  has(id: string): boolean {
    const ids = this.#nodes.get(id.slice(0, TREE_DEPTH))?.ids ?? ''
    return ids.startsWith(id, placeOf(ids, id))
  }

  count(prefix: string): number {
    return this.#nodes.get(prefix)?.count ?? 0
  }

  ids(prefix: string): string[] {
    if (this.count(prefix) === 0) return []
    if (prefix.length === TREE_DEPTH) return this.#nodes.get(prefix)!.ids.match(/.{32}/g)!
    return DIGITS.flatMap((digit) => this.ids(prefix + digit))
  }

  digest(prefix: string): string {
    const node = this.#nodes.get(prefix)
    if (node === undefined) return ''
    return (node.digest ??= idOf(
      prefix.length === TREE_DEPTH ? node.ids : DIGITS.map((digit) => this.digest(prefix + digit)).join(),
    ))
  }

  /** @returns the leaf */
  #change(id: string, by: number): TreeNode {
    for (let length = 0; ; length++) {
      const prefix = id.slice(0, length)
      const node = this.#nodes.get(prefix) ?? { count: 0, digest: undefined, ids: '' }
      node.count += by
      node.digest = undefined
      if (node.count === 0) this.#nodes.delete(prefix)
      else this.#nodes.set(prefix, node)
      if (length === TREE_DEPTH) return node
    }
  }
}
