/** Modes and owners stay on each device. A version says only whether an entry is executable and whether it is private. */
import type { Facts, Permissions } from './disk.ts'
import { parentOf, upFrom, type AnyEntry, type Privacy } from './tree.ts'

/** Whether every user may read it. Groups differ between devices, so what only a group may read counts as private. */
export const isOpen = ({ kind, mode }: Pick<Facts, 'kind' | 'mode'>): boolean =>
  (mode & 0o004) !== 0 && (kind !== 'directory' || (mode & 0o001) !== 0)

interface Entries {
  get(path: string): AnyEntry
}

/** Whether a directory above the path is private in `source` but not in `copy`, so that the entry must protect itself there. */
export const isExposed = (path: string, source: Entries, copy: Entries): boolean =>
  upFrom(parentOf(path)).some((above) => isPrivate(source.get(above)) && !isPrivate(copy.get(above)))

export const isPrivate = (entry: AnyEntry): boolean => entry !== undefined && 'isPrivate' in entry
export const privacy = (isSet: boolean): Privacy => (isSet ? { isPrivate: true } : {})

/** A stored entry stays private until a person opens a copy that was private. */
export const privacyToStore = (local: AnyEntry, base: AnyEntry, remote: AnyEntry): Privacy =>
  privacy(isPrivate(local) || (isPrivate(remote) && !isPrivate(base)))

/** Tells whether a person has closed or opened an entry here, and the stored version does not say so yet. */
export const hasNewPrivacy = (local: AnyEntry, base: AnyEntry, remote: AnyEntry): boolean =>
  isPrivate(local) !== isPrivate(base) && isPrivate(local) !== isPrivate(remote)

/**
 * @param entry - a directory has no `executable`
 * @param origin - what the entry replaces on this disk, or was renamed from
 */
export function permissionsFor(entry: Privacy & { executable?: boolean }, origin?: Facts): Permissions {
  const { executable } = entry
  if (origin === undefined) return { mode: (executable === false ? 0o666 : 0o777) & (entry.isPrivate ? 0o700 : 0o777) }
  if (executable === undefined) return { mode: (origin.mode & 0o3777) | 0o700, exact: true, owner: origin }
  let mode = origin.mode & 0o777
  if (executable !== ((mode & 0o100) !== 0)) mode = executable ? mode | 0o100 | ((mode & 0o044) >> 2) : mode & 0o666
  // New private content must not go into a file that everybody may read.
  if (entry.isPrivate && (mode & 0o004) !== 0) mode &= 0o700
  return { mode, exact: true, owner: origin }
}
