import type { CID } from 'multiformats/cid'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { GC_PAGE_BLOCKS_BUSY } from './constants.ts'
import { storedBlocks } from './gc-roots.ts'
import { take, type GcInit } from './gc.ts'

/**
 * Deletes the blocks below some roots that nothing holds. Unlike a sweep, it leaves all other unpinned content alone.
 * Leaves go first, so that the root still leads to what an interruption leaves behind.
 */
export async function discard(roots: readonly CID[], init: GcInit): Promise<void> {
  const blocks = new Map<string, { cid: CID }>()
  for (const root of roots) {
    for await (const cid of storedBlocks(root, init)) blocks.set(keyOf(cid.multihash.bytes), { cid })
  }
  const going = [...blocks.values()].toReversed()
  for (let at = 0; at < going.length; at += GC_PAGE_BLOCKS_BUSY) {
    init.signal.throwIfAborted()
    await take(going.slice(at, at + GC_PAGE_BLOCKS_BUSY), init)
  }
  await init.store.reclaim?.({ isThorough: false, signal: init.signal })
}
