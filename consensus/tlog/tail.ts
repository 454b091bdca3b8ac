import { emptyHash, foldHashes } from './hashes.ts'
import { TILE_WIDTH } from './tiles.ts'

/** A tile that has become full. */
export interface FullTile {
  readonly level: number
  readonly index: number
  readonly hashes: readonly Uint8Array[]
}

/**
 * The right edge of a growing tree: its partial tiles, from the leaves up. They suffice to append and to get the root.
 */
export class TreeTail {
  #size: number
  readonly #partial: Uint8Array[][]
  /** The root is cached, because it is read many times between two appends. */
  #root: Uint8Array | undefined

  /** @param partial - hashes of the last tile of each level, as many as `partialWidth` says */
  constructor(size = 0, partial: readonly (readonly Uint8Array[])[] = []) {
    this.#size = size
    this.#partial = partial.map((hashes) => [...hashes])
  }

  get size(): number {
    return this.#size
  }

  partial(level: number): readonly Uint8Array[] {
    return this.#partial[level] ?? []
  }

  copy(): TreeTail {
    return new TreeTail(this.#size, this.#partial)
  }

  /** @returns the tiles that these leaves complete */
  append(leaves: readonly Uint8Array[]): FullTile[] {
    this.#root = undefined
    const full: FullTile[] = []
    for (const leaf of leaves) {
      this.#size += 1
      this.#push(0, leaf, full)
    }
    return full
  }

  root(): Uint8Array {
    return (this.#root ??= this.#fold())
  }

  #fold(): Uint8Array {
    let root: Uint8Array | undefined
    for (const hashes of this.#partial) {
      const all = root === undefined ? hashes : [...hashes, root]
      if (all.length > 0) root = foldHashes(all)
    }
    return root ?? emptyHash()
  }

  #push(level: number, hash: Uint8Array, full: FullTile[]): void {
    const hashes = (this.#partial[level] ??= [])
    hashes.push(hash)
    if (hashes.length < TILE_WIDTH) return
    full.push({ level, index: this.#size / TILE_WIDTH ** (level + 1) - 1, hashes })
    this.#partial[level] = []
    this.#push(level + 1, foldHashes(hashes), full)
  }
}
