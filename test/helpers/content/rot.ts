/** Finds the large blocks in the packs of a node from outside, and damages them as a failing disk does. */
import { hash } from 'node:crypto'
import { closeSync, existsSync, openSync, readdirSync, readFileSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { decodeHeaderPage } from '../../../node/files/content/blocks/pack-format.ts'

const PAGE = 4096

export interface StoredBlock {
  /** The block's SHA-256, which is the same on every node. */
  name: string
  pack: string
  offset: number
  size: number
}

export const nameOf = (bytes: Uint8Array | string): string => hash('sha256', bytes)

/** Lists the sound records of large blocks by name. A deleted block is among them until a collection has erased it. */
export function largeBlocksIn(store: string): StoredBlock[] {
  const directory = join(store, 'packs')
  const entries = existsSync(directory) ? readdirSync(directory, { withFileTypes: true }) : []
  const packs = entries.filter((entry) => entry.isFile() && entry.name.endsWith('.pack'))
  return packs.flatMap(({ name }) => readPack(directory, name)).sort((a, b) => a.name.localeCompare(b.name))
}

function readPack(directory: string, fileName: string): StoredBlock[] {
  const [pack, found] = [join(directory, fileName), [] as StoredBlock[]]
  let file: Buffer
  try {
    file = readFileSync(pack)
  } catch {
    // A collection has just removed it.
    return []
  }
  for (let at = 0; at < file.length; at += PAGE) {
    const head = decodeHeaderPage(file.subarray(at, at + PAGE), { pack: Number.parseInt(fileName, 10), offset: at })
    if (head === undefined) continue
    const [{ offset }, { size }] = [head.place, head]
    const name = nameOf(file.subarray(offset, offset + size))
    if (name === Buffer.from(head.cid.multihash.digest).toString('hex')) found.push({ name, pack, offset, size })
    at = head.range[1] - PAGE
  }
  return found
}

export const largeBlocksOf = (node: string): StoredBlock[] => largeBlocksIn(join(node, 'blocks'))

/** @returns the sound copy of a block on a node, if there is one */
export function findBlock(node: string, block: StoredBlock | Uint8Array): StoredBlock | undefined {
  const wanted = 'name' in block ? block.name : nameOf(block)
  return largeBlocksOf(node).findLast(({ name }) => name === wanted)
}

export function overwrite({ pack, offset }: StoredBlock, bytes: Uint8Array, at = 0): void {
  const descriptor = openSync(pack, 'r+')
  writeSync(descriptor, bytes, 0, bytes.length, offset + at)
  closeSync(descriptor)
}

/** Changes four bytes of a block. */
export const rot = (block: StoredBlock): void => overwrite(block, Buffer.from('rot!'), 5000)

/** Leaves zeros in place of a block and its header. */
export const erase = (block: StoredBlock): void => overwrite(block, Buffer.alloc(PAGE + block.size), -PAGE)

/** Damages a node's copy of a block. @returns a function that tells whether the node has a whole one again */
export function rotAt(node: string, block: StoredBlock | Uint8Array): () => boolean {
  rot(findBlock(node, block)!)
  return () => findBlock(node, block) !== undefined
}
