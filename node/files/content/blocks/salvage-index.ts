import { existsSync } from 'node:fs'
import { mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { CID } from 'multiformats/cid'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { findStrayTables } from '../../../base/storage/check-files.ts'
import { syncDirectory } from '../../../base/storage/files.ts'
import { salvage } from '../../../base/storage/salvage.ts'
import { storageError } from '../../../base/storage/storage-error.ts'
import { BlockIndex, INDEX_DIRECTORY, isInner, type BlockIndexInit, type Change } from './block-index.ts'
import { matches } from './hashes.ts'
import type { BlockStoreInit } from './options.ts'
import { cidOf } from './row.ts'
import { rename } from '../../../base/system/files.ts'

const STRAY = '.stray'
const TAKEN_AT_ONCE = 256

/**
 * Opens the index of the block store, and replaces it when it is damaged. The new index gets every small block of the
 * old one that still matches its hash. The other rows are rebuilt from the files and packs, as in any new index.
 *
 * LevelDB deletes a table that its manifest does not name. Somebody may have put that table back after the index was
 * replaced, so it is set aside first, for `takeStrayTables`.
 */
export async function openIndex(
  { path, onIndexDamaged, pinnedBytes }: BlockStoreInit,
  init: BlockIndexInit,
): Promise<BlockIndex> {
  const [directory, damaged, stray] = ['', '.damaged', STRAY].map((end) => join(path, INDEX_DIRECTORY + end)) as [
    string,
    string,
    string,
  ]
  const open = async (): Promise<BlockIndex> => {
    const index = new BlockIndex(path, init)
    try {
      await index.state()
      for await (const _ of index.packEntries());
      await fill(index, damaged)
      return index
    } catch (error) {
      await index.close()
      throw error
    }
  }
  try {
    for (const name of pinnedBytes === undefined ? [] : findStrayTables(directory)) {
      await mkdir(stray, { recursive: true, mode: 0o700 })
      await rename(join(directory, name), join(stray, name))
    }
    return await open()
  } catch (error) {
    if (codeOf(error) !== 'E_STORAGE_CORRUPT') throw storageError(error, path, 'content.path')
    onIndexDamaged?.(error)
  }
  try {
    // An earlier salvage was interrupted, and its files are still unread.
    if (existsSync(damaged)) await rename(damaged, join(directory, 'earlier'))
    await rename(directory, damaged)
    await syncDirectory(path)
    return await open()
  } catch (error) {
    throw storageError(error, path, 'content.path')
  }
}

/**
 * Stores the blocks that pins need from the tables that `openIndex` has set aside. A table goes only when that is done.
 *
 * @param put - must read a copy that the store lists already, which may lie in a pack that is lost
 */
export async function takeStrayTables(
  { path, pinnedBytes }: BlockStoreInit,
  put: (cid: CID, bytes: Uint8Array) => Promise<void>,
): Promise<void> {
  const stray = join(path, INDEX_DIRECTORY + STRAY)
  if (pinnedBytes === undefined || !existsSync(stray)) return
  const take = async ([key, bytes]: readonly [Uint8Array, Uint8Array]): Promise<void> => {
    if (!(await isBlock(key, bytes))) return
    const cid = cidOf(key, undefined)
    if ((await pinnedBytes(cid)) !== undefined) await put(cid, bytes)
  }
  for await (const { file, entries } of salvage(stray, 'packed')) {
    for (const rest = [...entries]; rest.length > 0;) await Promise.all(rest.splice(-TAKEN_AT_ONCE).map(take))
    await rm(file)
  }
  await rm(stray, { recursive: true })
}

/** Each old file goes once its blocks are in the new index: the disk needs no room for both, and a crash loses nothing. */
async function fill(index: BlockIndex, aside: string): Promise<void> {
  if (!existsSync(aside)) return
  await fill(index, join(aside, 'earlier'))
  for await (const { file, entries } of salvage(aside, 'packed')) {
    const changes = new Map<string, Change>()
    for (const [key, bytes] of entries) {
      if (!(await isBlock(key, bytes))) continue
      const before = await index.row(key)
      if (before !== undefined && (!isInner(before) || bytes.equals((await index.packed(key)) ?? Buffer.of()))) continue
      const row = { bytes: bytes.length, packed: true, codecs: before?.codecs ?? [] }
      changes.set(keyOf(key), { key, row, before, bytes })
    }
    await index.commit([...changes.values()])
    await rm(file)
  }
  await rm(aside, { recursive: true })
}

async function isBlock(multihash: Uint8Array, bytes: Uint8Array): Promise<boolean> {
  try {
    return await matches(cidOf(multihash, undefined), bytes)
  } catch {
    // The key itself is damaged.
    return false
  }
}
