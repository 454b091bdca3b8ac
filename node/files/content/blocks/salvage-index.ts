import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import * as Digest from 'multiformats/hashes/digest'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { syncDirectory } from '../../../base/storage/files.ts'
import { salvage } from '../../../base/storage/salvage.ts'
import { storageError } from '../../../base/storage/storage-error.ts'
import { BlockIndex, INDEX_DIRECTORY, type BlockIndexInit, type Change } from './block-index.ts'
import { matches } from './hashes.ts'
import { rename } from '../../../base/system/files.ts'

/**
 * Opens the index of the block store, and replaces it when it is damaged. The new index gets every small block of the
 * old one that still matches its hash. The other rows are rebuilt from the files and packs, as in any new index.
 *
 * @param onDamage - told why the index is replaced
 */
export async function openIndex(
  path: string,
  init: BlockIndexInit,
  onDamage?: (error: unknown) => void,
): Promise<BlockIndex> {
  const aside = join(path, `${INDEX_DIRECTORY}.damaged`)
  try {
    return await openAndFill(new BlockIndex(path, init), aside)
  } catch (error) {
    if (codeOf(error) !== 'E_STORAGE_CORRUPT') throw storageError(error, path, 'content.path')
    onDamage?.(error)
  }
  try {
    await rm(aside, { recursive: true, force: true })
    await rename(join(path, INDEX_DIRECTORY), aside)
    await syncDirectory(path)
    return await openAndFill(new BlockIndex(path, init), aside)
  } catch (error) {
    throw storageError(error, path, 'content.path')
  }
}

/** Each old file goes once its blocks are in the new index: the disk needs no room for both, and a crash loses nothing. */
async function openAndFill(index: BlockIndex, aside: string): Promise<BlockIndex> {
  try {
    await index.state()
    for await (const _ of index.packEntries());
    if (!existsSync(aside)) return index
    for await (const { file, entries } of salvage(aside, 'packed')) {
      const changes = new Map<string, Change>()
      for (const [key, bytes] of entries) {
        if (!(await isBlock(key, bytes)) || (await index.row(key)) !== undefined) continue
        const row = { bytes: bytes.length, packed: true, codecs: [] }
        changes.set(keyOf(key), { key, row, before: undefined, bytes })
      }
      await index.commit([...changes.values()])
      await rm(file)
    }
    await rm(aside, { recursive: true })
    return index
  } catch (error) {
    await index.close()
    throw error
  }
}

async function isBlock(multihash: Uint8Array, bytes: Uint8Array): Promise<boolean> {
  try {
    return await matches(CID.createV1(raw.code, Digest.decode(multihash)), bytes)
  } catch {
    // The key itself is damaged.
    return false
  }
}
