/** Decides which paths of a folder a device holds. An empty selection holds everything. */
import { kairos } from '../../../../../protocols/shared/advice.ts'
import type { Folder } from './folder.ts'
import { conflictOf, IGNORE_FILE } from './names.ts'
import { kindOnDisk } from './symlinks.ts'
import type { Entries } from './sync-index.ts'
import { childOf, parentOf, upFrom, type BaseEntry } from './tree.ts'

export type Holds = (path: string) => boolean

export const NOT_HELD = `it is not sent, because it lies outside the paths that this device holds; see ${kairos('folder only', '"')}`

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
 * Forgets what is gone from the disk at the paths that a new selection adds. Call this before that selection applies,
 * because a file that a person removed while it was left out would otherwise pass for a deletion. A file that is still
 * there keeps its base, so that an edit of it is no conflict.
 */
export async function forgetAdded(folder: Folder, before: Holds, after: Holds): Promise<void> {
  const { index, disk } = folder
  const isAdded = (path: string): boolean => after(path) && !before(path)
  const isThere = async (path: string, entry: BaseEntry): Promise<boolean> => {
    const facts = await disk.stat(folder.at(path)).catch(() => undefined)
    return facts?.kind === (entry.kind === 'file' ? kindOnDisk(entry) : 'directory')
  }
  const goneOf = async (entries: Iterable<Entries[number]>): Promise<Set<string>> => {
    const gone = new Set<string>()
    for (const [path, entry] of entries)
      if (entry !== null && isAdded(path) && !(await isThere(path, entry))) gone.add(path)
    return gone
  }
  const forgotten = await goneOf(index.base.entries())
  const offers = []
  for (const offer of index.notes.offers) {
    const gone = forgotten.union(await goneOf(offer.entries))
    offers.push({ ...offer, entries: offer.entries.filter(([path]) => !upFrom(path).some((one) => gone.has(one))) })
  }
  await index.save({ entries: Array.from(forgotten, (path) => [path, null]), offers })
}
