import { leafHash, TILE_WIDTH, TileTree, TreeTail } from '../../../consensus/tlog/index.ts'

/** A log in memory, with its tiles as a store keeps them. */
export class MemoryLog {
  readonly tail = new TreeTail()
  readonly entries: Uint8Array[] = []
  readonly #tiles = new Map<string, readonly Uint8Array[]>()
  readonly tree = new TileTree(async (level, index) => this.#tile(level, index))

  append(entries: readonly Uint8Array[]): void {
    this.entries.push(...entries)
    for (const { level, index, hashes } of this.tail.append(entries.map(leafHash)))
      this.#tiles.set(`${level}/${index}`, hashes)
  }

  #tile(level: number, index: number): readonly Uint8Array[] {
    const isLast = index === Math.floor(this.tail.size / TILE_WIDTH ** (level + 1))
    return this.#tiles.get(`${level}/${index}`) ?? (isLast ? this.tail.partial(level) : [])
  }
}

export const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')
