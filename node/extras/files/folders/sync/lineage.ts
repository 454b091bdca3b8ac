/** Finds out from the home cell's history what has happened since the version that this device last saw. */
import type { Folder } from './folder.ts'
import { countOf } from './past.ts'
import type { Version } from './ports.ts'
import { baseAfterRollback } from './rewind.ts'
import type { Entries, Offer } from './sync-index.ts'
import { same } from './tree.ts'

/** `successor` followed the version that was last seen. It is undefined if the history no longer reaches that far. */
type Lineage = 'rolled back' | { successor: string | undefined }

/** Brings the base up to date with what the head reveals: a rollback, or the fate of a commit that got no answer. */
export async function meetHead(folder: Folder, head: Version, signal: AbortSignal): Promise<void> {
  const { index } = folder
  const { version, offers } = index.notes
  if (version === head.id) return
  const seen = { counters: head.counters, version: head.id, at: head.at, offers: [] }
  if (version === null) return index.save(seen)
  const lineage = await lineageOf(folder, head, signal)
  if (lineage === 'rolled back') {
    const entries = await baseAfterRollback(folder, head, signal)
    folder.unsettleAll()
    const keptDirectory = index.base.size > 0
    return index.save({ reset: true, entries, rewoundMs: folder.options.now(), keptDirectory, ...seen })
  }
  const entries = offers.flatMap((offer) => {
    if (offer.id === undefined || lineage.successor === undefined) return unprovenEntries(folder, offer)
    return offer.id === lineage.successor ? offer.entries : []
  })
  for (const [path] of entries) folder.unsettled.add(path)
  await index.save({ entries, ...seen })
}

/** Without proof of a commit, a path keeps a base only where the head shows it. A path without a base is never deleted. */
function unprovenEntries({ remote, index }: Folder, { entries }: Offer): Entries {
  return entries
    .filter(([path]) => !same(remote.get(path), index.base.get(path)))
    .map(([path, entry]) => [path, same(remote.get(path), entry ?? undefined) ? entry : null])
}

/**
 * Each commit adds one to the counters, so they tell how far back the last seen version must be. They prove nothing
 * more, because sharing raises them too, and a restored writer uses its counts again.
 */
async function lineageOf({ index, options }: Folder, head: Version, signal: AbortSignal): Promise<Lineage> {
  const { counters, version } = index.notes
  let distance = countOf(head.counters) - countOf(counters)
  if (distance <= 0 || Object.entries(counters).some(([writer, count]) => (head.counters[writer] ?? 0) < count))
    return 'rolled back'
  let successor: string | undefined
  for await (const id of options.store.history(signal)) {
    if (successor === undefined && id !== head.id) continue
    if (distance-- === 0) return id === version ? { successor } : 'rolled back'
    successor = id
  }
  if (successor === undefined) throw new Error('the history of the home cell lacks its newest version')
  return { successor: distance === 0 ? successor : undefined }
}
