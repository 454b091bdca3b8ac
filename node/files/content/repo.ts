import type { RepoOperations, YieldingContent } from './types.ts'
import type { BlockStore } from './blocks/index.ts'
import type { GetBlock } from './dag.ts'
import type { LocalPins } from './pins/index.ts'

export interface RepoInit {
  store: Pick<BlockStore, 'count' | 'usedBytes' | 'takeBack'>
  pins: Pick<LocalPins, 'gc' | 'verify' | 'stat' | 'retryBroken'>
  path: string
  quotaBytes: number
  /** Returns a block getter that bypasses the store. */
  fetch: () => GetBlock
  /** Undefined on a node that pins no epochs. */
  epochs?: () => Promise<Awaited<ReturnType<YieldingContent['usage']>> | undefined>
}

/** What a node keeps on its disk, for its operator. */
export function createRepo({ store, pins, path, quotaBytes, fetch, epochs }: RepoInit): RepoOperations {
  return {
    async stat() {
      const [blocks, usedBytes, held] = await Promise.all([store.count(), store.usedBytes(), pins.stat()])
      const freeBytes = Math.max(0, quotaBytes - held.bytes)
      const own = await epochs?.()
      // Segments share a few blocks, and the newest one is not pinned yet, so the shares are close estimates.
      const epochBytes = Math.min(usedBytes, own?.bytes ?? 0)
      const pinBytes = Math.min(usedBytes - epochBytes, Math.max(0, held.bytes - (own?.pinnedBytes ?? 0)))
      const unpinnedBytes = usedBytes - epochBytes - pinBytes
      const uses = { pinBytes, epochBytes, epochBudgetBytes: own?.budgetBytes ?? null, unpinnedBytes }
      return { blocks, usedBytes, quotaBytes, pins: held.pins, freeBytes, path, uses }
    },
    gc: (signal) => pins.gc(signal),
    async *verify({ repair }, signal) {
      await store.takeBack(signal)
      const totalBlocks = await store.count()
      for await (const row of pins.verify(undefined, { repair, get: fetch(), signal })) {
        if (row.type === 'end' && repair) await pins.retryBroken()
        yield { ...row, totalBlocks }
      }
    },
  }
}
