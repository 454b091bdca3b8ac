import { existsSync } from 'node:fs'
import { CID } from 'multiformats/cid'
import { codeOf } from '../../../protocols/shared/errors.ts'
import { ChainStore } from '../../mesh/chain/index.ts'
import {
  BlockStore,
  isEmptyStore,
  markAsUnrecorded,
  matches,
  MAX_BLOCK_BYTES,
  pipelined,
} from '../../files/content/index.ts'
import { loadRows, openDatabase, VERSION_WITH_PARTS, type Database } from '../../base/storage/database.ts'
import { ArchiveReader } from './archive.ts'
import { damaged, freeFrame, RECORDED, type ReadFrame, type Row, type Section } from './frames.ts'
import type { Identity } from './identity.ts'

/** A failed write is thrown as well, so nobody needs to be told. */
const OPTIONS = { onFatal: () => undefined, newestVersion: VERSION_WITH_PARTS }
const DAMAGE = new Set(['E_STORAGE_CORRUPT', 'E_MESH_STORE_DAMAGED', 'E_MESH_STORE_FOREIGN'])
/** The blocks of several frames are written at once, so that they share their syncs. */
const AHEAD = {
  tasks: 16,
  weight: 16 * 1_048_576,
  weightOf: ({ rows }: ReadFrame): number => rows.reduce((sum, [, bytes]) => sum + Math.max(bytes.length, 16_384), 0),
}

/** Whether a database exists, all of it can be read, and `isUsable` agrees. */
export async function isWhole(
  directory: string,
  isUsable?: (database: Database) => Promise<boolean>,
): Promise<boolean> {
  if (!existsSync(directory)) return false
  let database: Database | undefined
  try {
    database = await openDatabase(directory, OPTIONS)
    for await (const _ of database.rows());
    return (await isUsable?.(database)) ?? true
  } catch (error) {
    if (DAMAGE.has(codeOf(error))) return false
    throw error
  } finally {
    await database?.close()
  }
}

/** Whether the chain on the disk is whole and at least as long as that of the backup. */
export function hasChain(directory: string, { meshId, peerId }: Identity, height: number): Promise<boolean> {
  return isWhole(directory, async (database) => {
    const chain = await ChainStore.open({ meshId, peerId, database, keep: 0, trim: (bytes) => bytes })
    return chain.head.height >= height
  })
}

export interface Unpacking {
  /** The new directory of each database that is wanted. */
  databases: ReadonlyMap<Section, string>
  /** The block store, if the backup has content. Blocks that it has already stay. */
  blocks: string | undefined
  /** Whether the restored node will know which of these blocks came from outside. */
  knowsForeign: boolean
  /** Of the backup as it was verified. */
  digest: string
}

/** Reads the backup a second time, and writes its databases and blocks. */
export async function unpack(
  chunks: AsyncIterable<Uint8Array>,
  { databases, blocks, knowsForeign, digest }: Unpacking,
): Promise<void> {
  const sinks = new Map<Section, (rows: Row[]) => Promise<unknown>>()
  const opened: { close(): Promise<void> }[] = []
  const isNewStore = blocks !== undefined && (!existsSync(blocks) || (await isEmptyStore(blocks)))
  let isRecorded = false
  try {
    for (const [section, directory] of databases) {
      const database = await openDatabase(directory, OPTIONS)
      opened.push(database)
      sinks.set(section, (rows) => loadRows(database, rows))
    }
    if (blocks !== undefined) {
      const limits = { quotaBytes: Number.MAX_SAFE_INTEGER, maxBlockBytes: MAX_BLOCK_BYTES }
      const store = new BlockStore({ path: blocks, ...limits, onStored: () => undefined })
      opened.push(store)
      await store.open()
      sinks.set('blocks', (rows) => Promise.all(rows.map(([cid, bytes]) => putBlock(store, CID.decode(cid), bytes))))
    }
    const reader = new ArchiveReader()
    async function* blockFrames(): AsyncGenerator<ReadFrame> {
      for await (const frame of reader.frames(chunks)) {
        const { section, rows } = frame
        isRecorded ||= section === 'db' && rows.some(([key]) => RECORDED.equals(key))
        if (section === 'blocks') yield frame
        else await sinks.get(section)?.(rows)
      }
    }
    const put = async (frame: ReadFrame): Promise<void> => {
      await sinks.get('blocks')?.(frame.rows)
      freeFrame(frame)
    }
    for await (const _ of pipelined(blockFrames(), AHEAD, put));
    if (reader.contents.digest !== digest) throw damaged('the file was replaced while it was read')
    // The content of an earlier release counts as built here, as it would after an upgrade.
    if (isNewStore && knowsForeign && !isRecorded) await markAsUnrecorded(blocks)
  } finally {
    for (const store of opened) await store.close()
  }
}

/** Reading a block that is there removes it if it is damaged; `put` alone would take it for whole. */
async function putBlock(store: BlockStore, cid: CID, bytes: Uint8Array): Promise<void> {
  // The store would give wrong bytes a checksum that vouches for them. A missing block is fetched again.
  if (!(await matches(cid, bytes))) return
  if (await store.has(cid))
    await store
      .get(cid)
      .next()
      .catch(() => undefined)
  await store.put(cid, bytes)
}
