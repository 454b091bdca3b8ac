import { randomBytes } from 'node:crypto'
import { glob, mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { base32upper } from 'multiformats/bases/base32'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import { BlockStore, type BlockStoreInit } from '../../../node/files/content/blocks/index.ts'
import { MAX_BLOCK_BYTES } from '../../../node/files/content/constants.ts'

export interface Block {
  cid: CID
  bytes: Uint8Array
}

/** One that may lie in the index, and one that lies in a pack of large blocks. */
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

/** Stores blocks in files of their own, as releases up to 0.9.0 did. @returns the files */
export function plantFiles(path: string, blocks: Block[]): Promise<string[]> {
  const plant = async ({ cid, bytes }: Block): Promise<string> => {
    const name = base32upper.encode(cid.multihash.bytes)
    await mkdir(join(path, name.slice(-2)), { recursive: true, mode: 0o700 })
    await writeFile(join(path, name.slice(-2), `${name}.data`), bytes, { mode: 0o600 })
    return join(path, name.slice(-2), `${name}.data`)
  }
  return Promise.all(blocks.map(plant))
}

/** The files of single blocks that have not moved into packs. */
export async function blockFiles(path: string): Promise<string[]> {
  return (await Array.fromAsync(glob('*/*.data', { cwd: path }))).map((name) => join(path, name))
}
