import { equals } from 'uint8arrays/equals'
import { emptyHash, foldHashes, nodeHash, splitOf } from './hashes.ts'
import { TILE_WIDTH } from './tiles.ts'

/** Reads at least the first `width` hashes of a tile. */
export type ReadTile = (level: number, index: number, width: number) => Promise<readonly Uint8Array[]>

/** Computes the root and the proofs of a tree of any size from its tiles. */
export class TileTree {
  readonly #read: ReadTile

  constructor(read: ReadTile) {
    this.#read = read
  }

  async root(size: number): Promise<Uint8Array> {
    return size === 0 ? emptyHash() : this.range(0, size)
  }

  /** Proves that the entry is in the tree of this size: siblings from the leaf up (RFC 6962 §2.1.1). */
  async inclusion(index: number, size: number): Promise<Uint8Array[]> {
    const proof: Uint8Array[] = []
    for (let [from, to] = [0, size]; to - from > 1;) {
      const middle = from + splitOf(to - from)
      const isLeft = index < middle
      proof.push(await (isLeft ? this.range(middle, to) : this.range(from, middle)))
      if (isLeft) to = middle
      else from = middle
    }
    return proof.reverse()
  }

  /** Proves that the tree of this size begins with the older one (RFC 6962 §2.1.2). */
  async consistency(old: number, size: number): Promise<Uint8Array[]> {
    const proof: Uint8Array[] = []
    if (old === 0) return proof
    let [from, to] = [0, size]
    while (old !== to) {
      const middle = from + splitOf(to - from)
      const isLeft = old <= middle
      proof.push(await (isLeft ? this.range(middle, to) : this.range(from, middle)))
      if (isLeft) to = middle
      else from = middle
    }
    if (from > 0) proof.push(await this.range(from, to))
    return proof.reverse()
  }

  /** Hashes a range of entries. `from` must be a multiple of a power of two that is at least the range's length. */
  async range(from: number, to: number): Promise<Uint8Array> {
    const count = to - from
    let [level, unit] = [0, 1]
    while (unit * TILE_WIDTH <= count) [level, unit] = [level + 1, unit * TILE_WIDTH]
    const whole = Math.floor(count / unit)
    const first = from / unit
    const offset = first % TILE_WIDTH
    const tile = await this.#read(level, Math.floor(first / TILE_WIDTH), offset + whole)
    const hashes = tile.slice(offset, offset + whole)
    if (count > whole * unit) hashes.push(await this.range(from + whole * unit, to))
    return foldHashes(hashes)
  }
}

/** Whether the proof leads from the leaf to the root. */
export function isIncluded(
  { leaf, index, proof }: { leaf: Uint8Array; index: number; proof: readonly Uint8Array[] },
  { size, root }: { size: number; root: Uint8Array },
): boolean {
  if (!(index >= 0 && index < size)) return false
  const path = new Path(index, size - 1)
  let hash = leaf
  for (const sibling of proof) {
    if (path.isAtRoot) return false
    hash = path.up() === 'right' ? nodeHash(sibling, hash) : nodeHash(hash, sibling)
  }
  return path.isAtRoot && equals(hash, root)
}

/** Whether the proof shows that the newer tree begins with the older one. */
export function isConsistent(
  older: { size: number; root: Uint8Array },
  newer: { size: number; root: Uint8Array },
  proof: readonly Uint8Array[],
): boolean {
  if (older.size > newer.size) return false
  if (older.size === newer.size) return proof.length === 0 && equals(older.root, newer.root)
  if (older.size === 0) return proof.length === 0
  const path = new Path(older.size - 1, newer.size - 1)
  path.skipRight()
  // If the older size is a power of two, the older tree is a subtree of the newer one and its root starts the proof.
  const isSubtree = older.size === 1 || splitOf(older.size) * 2 === older.size
  const [first, ...rest] = isSubtree ? [older.root, ...proof] : proof
  if (first === undefined) return false
  let [old, now] = [first, first]
  for (const hash of rest) {
    if (path.isAtRoot) return false
    if (path.up() === 'right') [old, now] = [nodeHash(hash, old), nodeHash(hash, now)]
    else now = nodeHash(now, hash)
  }
  return path.isAtRoot && equals(old, older.root) && equals(now, newer.root)
}

/**
 * The path from a leaf to the root, beside the last leaf's path (RFC 9162 §2.1.3.2, §2.1.4.2). Indexes may exceed 2³².
 */
class Path {
  #at: number
  #last: number

  constructor(at: number, last: number) {
    this.#at = at
    this.#last = last
  }

  get isAtRoot(): boolean {
    return this.#last === 0
  }

  /** One step. @returns which child the node was */
  up(): 'left' | 'right' {
    const isRight = this.#at % 2 === 1 || this.#at === this.#last
    // A last node without a sibling is its own parent.
    if (isRight) while (this.#at % 2 === 0 && this.#at !== 0) this.#halve()
    this.#halve()
    return isRight ? 'right' : 'left'
  }

  skipRight(): void {
    while (this.#at % 2 === 1) this.#halve()
  }

  #halve(): void {
    this.#at = Math.floor(this.#at / 2)
    this.#last = Math.floor(this.#last / 2)
  }
}
