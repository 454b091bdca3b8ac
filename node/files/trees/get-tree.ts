import { lstatSync, type Stats } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { FINE_STEP_MS, settledStamp } from '../../base/storage/stamps.ts'
import { extractTar, shareEventLoop, type Archive, type ExtractOptions, type LocalTree } from '../content/index.ts'
import { RecordFile, type Keeper, type Known, type Listing } from './records.ts'
import { WORTH_WAITING_BYTES } from './stamper.ts'

/** Unpacks an archive that has the CID of each entry, and records what it has written, so that an update may replace it. */
export async function getTree(
  keeper: Keeper,
  archive: Archive,
  target: string,
  options: Pick<ExtractOptions, 'hint' | 'mayBlock' | 'onPlaced'>,
) {
  const entries: Listing = new Map()
  await extractTar(archive, target, {
    ...options,
    isPrivate: true,
    onEntry: (below, entry) => void entries.set(below, Object.assign(entry, { stamp: '' })),
    onUnpacked: (tree) => stampWritten(tree, entries),
  })
  await new RecordFile(keeper, 'written', target).save({ entries, others: [] })
}

/** Nobody else can have touched these files yet. The rename of a single file changes its stamp, so it is read once more. */
async function stampWritten(tree: LocalTree, entries: Listing): Promise<void> {
  const yieldTurn = shareEventLoop()
  const recent: [Known, Stats][] = []
  for (const [below, entry] of entries) {
    if (entry.type !== 'file' || below === '') continue
    await yieldTurn()
    const stats = lstatSync(tree.at(below))
    entry.stamp = settledStamp(stats, Date.now())
    if (entry.stamp === '') recent.push([entry, stats])
  }
  if (recent.reduce((sum, [{ size }]) => sum + size, 0) < WORTH_WAITING_BYTES) return
  await delay(FINE_STEP_MS + 1)
  for (const [entry, stats] of recent) entry.stamp = settledStamp(stats, Date.now())
}
