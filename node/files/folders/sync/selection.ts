/** Decides which paths of a folder a device holds. An empty selection holds everything. */
import { conflictOf, IGNORE_FILE } from './names.ts'
import type { Entries, SyncIndex } from './sync-index.ts'
import { childOf, parentOf, upFrom } from './tree.ts'

export type Holds = (path: string) => boolean

export const NOT_HELD =
  'it is not sent, because it lies outside the paths that this device holds; see "kairos folder only"'

/** A device also holds the directories above its paths, the ignore file, and the conflict copies of whatever it holds. */
export function holdsOf(only: readonly string[]): Holds {
  if (only.length === 0) return () => true
  const chosen = new Set([...only, IGNORE_FILE].map((path) => path.normalize('NFC')))
  const above = new Set([...chosen].flatMap((path) => [...upFrom(path)]))
  return (given) => {
    const path = given.normalize('NFC')
    if (above.has(path) || upFrom(path).some((one) => chosen.has(one))) return true
    const conflict = conflictOf(path)
    return conflict !== undefined && above.has(childOf(parentOf(path), conflict.stem + conflict.extension))
  }
}

/**
 * Forgets what was synced at the paths that a new selection adds. Call this before that selection applies, because a file
 * that a person removed while it was left out would otherwise pass for a deletion.
 */
export async function forgetAdded(index: SyncIndex, before: Holds, after: Holds): Promise<void> {
  const isAdded = (path: string): boolean => after(path) && !before(path)
  const entries: Entries = []
  for (const [path] of index.base.entries()) if (isAdded(path)) entries.push([path, null])
  const offers = index.notes.offers.map((offer) => ({
    ...offer,
    entries: offer.entries.filter(([path]) => !isAdded(path)),
  }))
  await index.save({ entries, offers })
}
