import { setTimeout as rest } from 'node:timers/promises'
import type { CID } from 'multiformats/cid'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import type { GcRow } from '../schemas.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import { GC_PAGE_BLOCKS, GC_PAGE_BLOCKS_BUSY } from './constants.ts'
import type { SweepLeases } from './gc-roots.ts'
import type { Leases } from './leases.ts'
import { countKey, keyEnd } from './records.ts'
import type { PinStore } from './types.ts'

/** While pins are agreed on all the time, blocks of a page are left for the next sweep. */
const MAX_ATTEMPTS = 8

export interface GcInit {
  sublevel: Sublevel
  leases: Leases
  /** The blocks that this sweep must spare. */
  sparing: SweepLeases
  store: PinStore
  signal: AbortSignal
}

type Listed = Awaited<ReturnType<PinStore['list']>>[number]

/**
 * Goes through the store page by page, and deletes the blocks that no pin counts or expects and no lease holds. Nothing
 * is locked but the few blocks that are being decided about, and only for those who want to pin or lease it ({@link
 * Leases} says why that is enough). A crash leaves a store that the next run goes on with.
 */
export async function* collectGarbage(init: GcInit, isThorough: boolean): AsyncGenerator<GcRow> {
  const row = { done: false, examined: 0, removed: 0, removedBytes: 0, freedBytes: 0, spared: 0, sparedBytes: 0 }
  const { store, signal } = init
  const onFreed = (bytes: number): void => void (row.freedBytes += bytes)
  await store.reviewPacks?.(signal)
  let reads = store.reads
  let page = await store.list({ limit: GC_PAGE_BLOCKS_BUSY })
  while (page.length > 0) {
    init.signal.throwIfAborted()
    const begun = performance.now()
    const counted = await countedOf(page, init.sublevel)
    const free = page.filter(({ cid }) => !counted.has(keyOf(cid.multihash.bytes)))
    const taken = await take(free, init, onFreed)
    row.removed += taken.length
    row.removedBytes += bytesOf(taken)
    row.spared += free.length - taken.length
    row.sparedBytes += bytesOf(free) - bytesOf(taken)
    row.examined += page.length
    const tookMs = performance.now() - begun
    yield { ...row }
    await rest(tookMs)
    const limit = store.reads === reads ? GC_PAGE_BLOCKS : GC_PAGE_BLOCKS_BUSY
    reads = store.reads
    page = await store.list({ after: page.at(-1)!.cid.multihash.bytes, limit })
  }
  const hasRemains = (await store.reclaim?.({ isThorough, signal, onFreed })) === false
  yield { ...row, freedBytes: Math.max(0, row.freedBytes), done: true, ...(hasRemains && { hasRemains }) }
}

function bytesOf(blocks: readonly { bytes?: number }[]): number {
  return blocks.reduce((sum, { bytes = 0 }) => sum + bytes, 0)
}

/** @returns those that were free, and are gone */
export async function take<Block extends { cid: CID; bytes?: number }>(
  blocks: readonly Block[],
  { sublevel, leases, sparing, store }: GcInit,
  onFreed?: (bytes: number) => void,
): Promise<Block[]> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    await sparing.update()
    const gone = await leases.closed(blocks, async (free) => {
      const counts = await Promise.all(free.map(({ cid }) => sublevel.get(countKey(cid.multihash.bytes))))
      // A pin was agreed on just now: what it needs is not known yet.
      if (!sparing.isCurrent) return undefined
      const gone = free.filter((_, at) => counts[at] === undefined)
      const freedBytes = await store.deleteAll(gone.map(({ cid }) => cid))
      onFreed?.(freedBytes ?? bytesOf(gone))
      return gone
    })
    if (gone !== undefined) return gone
  }
  return []
}

/**
 * Finds the counted multihashes of a page with one range read. This spares most blocks an individual check, which still
 * catches any that are missed here.
 */
async function countedOf(page: readonly Listed[], sublevel: Sublevel): Promise<Set<string>> {
  const keys = page.map(({ cid }) => countKey(cid.multihash.bytes)).toSorted(Buffer.compare)
  const counted = new Set<string>()
  // The limit is for a store that lists in another order, whose pages lie far apart.
  for await (const key of sublevel.keys({ gte: keys[0]!, lte: keys.at(-1)!, limit: 2 * GC_PAGE_BLOCKS })) {
    counted.add(keyOf(keyEnd(key)))
  }
  return counted
}
