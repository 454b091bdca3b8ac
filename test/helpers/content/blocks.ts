import { randomBytes } from 'node:crypto'
import { mkdir, readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import { BlockStore, type BlockStoreInit } from '../../../node/files/content/blocks/index.ts'
import { MAX_BLOCK_BYTES } from '../../../node/files/content/constants.ts'

export interface Block {
  cid: CID
  bytes: Uint8Array
}

/** One that is packed into the index, and one that is a file. */
export const SMALL = 1000
export const LARGE = 200_000

export async function blockOf(bytes: Uint8Array): Promise<Block> {
  return { cid: CID.createV1(raw.code, await sha256.digest(bytes)), bytes }
}

export async function randomBlocks(count: number, size: number): Promise<Block[]> {
  return Promise.all(Array.from({ length: count }, () => blockOf(randomBytes(size))))
}

export async function openBlockStore(path: string, init: Partial<BlockStoreInit> = {}): Promise<BlockStore> {
  const store = new BlockStore({
    path,
    quotaBytes: 2 ** 40,
    maxBlockBytes: MAX_BLOCK_BYTES,
    onStored: () => undefined,
    ...init,
  })
  await store.open()
  return store
}

/** A store that has this directory uses packs from its first block. */
export async function startPacks(path: string): Promise<void> {
  await mkdir(join(path, 'packs'), { recursive: true, mode: 0o700 })
}

/** Returns those of the blocks whose first or last bytes are in some file of the store. */
export async function findOnDisk(path: string, blocks: Block[]): Promise<Block[]> {
  const entries = (await readdir(path, { recursive: true, withFileTypes: true })).filter((entry) => entry.isFile())
  const all = Buffer.concat(await Promise.all(entries.map((entry) => readFile(join(entry.parentPath, entry.name)))))
  return blocks.filter(({ bytes }) => all.includes(bytes.subarray(0, 16)) || all.includes(bytes.subarray(-16)))
}

/** The files of large blocks. */
export async function blockFiles(path: string): Promise<string[]> {
  const entries = await readdir(path, { recursive: true, withFileTypes: true })
  return entries.filter(({ name }) => name.endsWith('.data')).map((entry) => join(entry.parentPath, entry.name))
}
