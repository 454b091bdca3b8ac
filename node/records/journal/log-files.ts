import { mkdir, readFile, stat, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { foldHashes } from '../../../consensus/tlog/hashes.ts'
import {
  entriesOf,
  hashesOf,
  parseCheckpoint,
  TILE_WIDTH,
  TreeTail,
  type Checkpoint,
} from '../../../consensus/tlog/index.ts'
import { tilePath, type TilePath } from '../../../consensus/tlog/tiles.ts'
import { isMissing } from '../../base/storage/storage-error.ts'

/** Levels of tiles that a tree of 2⁴⁸ entries has. */
const LEVELS = 6

/** This exceeds the size of a bundle of the longest entries. */
const MAX_FILE_BYTES = 2_097_152
/** These bytes parse neither as a bundle nor as a tile. */
const NO_FILE = Uint8Array.of(0)

/** Reads a file below a log's prefix, in the layout of tlog-tiles. Returns undefined if the file does not exist. */
export type ReadFile = (path: string) => Promise<Uint8Array | undefined>

/** Reads from a directory that holds a log: a mirror, or the output of `journal export`. */
export function filesIn(directory: string): ReadFile {
  return async (path) => {
    const file = join(directory, path)
    try {
      // A larger file, or a pipe or a device that may never end, cannot belong to a log.
      const stats = await stat(file)
      return stats.isFile() && stats.size <= MAX_FILE_BYTES ? await readFile(file) : NO_FILE
    } catch (error) {
      if (isMissing(error)) return undefined
      throw error
    }
  }
}

/**
 * Writes a log as files.
 *
 * @param directory - a directory that does not exist yet
 * @returns the number of entries
 */
export async function writeLog(read: ReadFile, directory: string): Promise<number> {
  const checkpoint = await read('checkpoint')
  const { size } = parseCheckpoint(Buffer.from(checkpoint!).toString())!
  await mkdir(directory, { mode: 0o700 })
  await writeFile(join(directory, 'checkpoint'), checkpoint!)
  for (const path of pathsOf(size)) {
    const file = join(directory, 'tile', tilePath(path))
    const bytes = await read(`tile/${tilePath(path)}`)
    // Old entries may have been pruned to their hashes.
    if (bytes === undefined) continue
    await mkdir(dirname(file), { recursive: true })
    await writeFile(file, bytes)
  }
  return size
}

export async function readHead(read: ReadFile): Promise<Checkpoint | undefined> {
  const bytes = await read('checkpoint')
  return bytes && parseCheckpoint(Buffer.from(bytes).toString())
}

/** Lists the files of a log of this size in entry order. Each tile comes after the entries that it covers. */
export function* pathsOf(size: number): Generator<TilePath> {
  for (let index = 0; index * TILE_WIDTH < size; index++) {
    const width = Math.min(TILE_WIDTH, size - index * TILE_WIDTH)
    yield { level: 'entries', index, width }
    yield { level: 0, index, width }
  }
  for (let [level, hashes] = [1, Math.floor(size / TILE_WIDTH)]; hashes > 0; level++) {
    for (let index = 0; index * TILE_WIDTH < hashes; index++)
      yield { level, index, width: Math.min(TILE_WIDTH, hashes - index * TILE_WIDTH) }
    hashes = Math.floor(hashes / TILE_WIDTH)
  }
}

interface Bundle {
  readonly index: number
  /** The expected number of entries. */
  readonly width: number
  /** The entries found; undefined if the file is missing, and `false` if it is not a bundle. */
  readonly entries: readonly Uint8Array[] | false | undefined
}

export async function* bundlesOf(read: ReadFile, size: number): AsyncGenerator<Bundle> {
  for (let index = 0; index * TILE_WIDTH < size; index++) {
    const width = Math.min(TILE_WIDTH, size - index * TILE_WIDTH)
    const bytes = await readTile(read, { level: 'entries', index, width })
    yield { index, width, entries: bytes && (entriesOf(bytes)?.slice(0, width) ?? false) }
  }
}

/** @returns the first `width` hashes of a tile; undefined where it has fewer */
export async function hashesIn(read: ReadFile, path: TilePath): Promise<Uint8Array[] | undefined> {
  const bytes = await readTile(read, path)
  const hashes = bytes && hashesOf(bytes)
  return hashes !== undefined && hashes.length >= path.width ? hashes.slice(0, path.width) : undefined
}

async function readTile(read: ReadFile, path: TilePath): Promise<Uint8Array | undefined> {
  // As the log grows, the full tile replaces the partial ones.
  return (await read(`tile/${tilePath(path)}`)) ?? read(`tile/${tilePath({ ...path, width: TILE_WIDTH })}`)
}

/** Reads hashes from a log's tiles, and returns only those that lead to its signed head. */
export class SignedHashes {
  readonly #read: ReadFile
  readonly #head: Checkpoint
  readonly #upper = new Map<string, Promise<readonly Uint8Array[] | undefined>>()
  #edge: Promise<TreeTail | undefined> | undefined

  constructor(read: ReadFile, head: Checkpoint) {
    this.#read = read
    this.#head = head
  }

  /** @returns the hashes of a tile that the head commits to; undefined if they are missing or different */
  async tile(level: number, index: number): Promise<readonly Uint8Array[] | undefined> {
    if (index === Math.floor(this.#head.size / TILE_WIDTH ** (level + 1))) {
      this.#edge ??= this.#readEdge()
      return (await this.#edge)?.partial(level)
    }
    const place = Math.floor(index / TILE_WIDTH)
    const key = `${level + 1}/${place}`
    const upper = this.#upper.getOrInsertComputed(key, () => this.tile(level + 1, place))
    const signed = (await upper)?.[index % TILE_WIDTH]
    const hashes = await hashesIn(this.#read, { level, index, width: TILE_WIDTH })
    const isSigned = hashes !== undefined && signed !== undefined && isEqual(foldHashes(hashes), signed)
    return isSigned ? hashes : undefined
  }

  /** Reads the partial tiles, which together give the root. */
  async #readEdge(): Promise<TreeTail | undefined> {
    const { size, root } = this.#head
    const partial: Uint8Array[][] = []
    for (let level = 0; level <= LEVELS; level++) {
      const hashes = Math.floor(size / TILE_WIDTH ** level)
      const width = hashes % TILE_WIDTH
      const found =
        width === 0 ? [] : await hashesIn(this.#read, { level, index: Math.floor(hashes / TILE_WIDTH), width })
      if (found === undefined) return undefined
      partial.push(found)
    }
    const tail = new TreeTail(size, partial)
    return isEqual(tail.root(), root) ? tail : undefined
  }

  /** @returns the index of the entry with this hash; undefined where none has it */
  async placeOf(leaf: Uint8Array): Promise<number | undefined> {
    for (let index = 0; index * TILE_WIDTH < this.#head.size; index++) {
      const at = (await this.tile(0, index))?.findIndex((hash) => isEqual(hash, leaf)) ?? -1
      if (at >= 0) return index * TILE_WIDTH + at
    }
    return undefined
  }
}

export function isEqual(a: Uint8Array, b: Uint8Array): boolean {
  return Buffer.compare(a, b) === 0
}
