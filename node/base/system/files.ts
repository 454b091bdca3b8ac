import { constants, open, rename as renameOnce } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { IS_MAC, IS_WINDOWS } from './system.ts'

/** A virus scanner or an indexer opens each new file for a moment, and Windows renames no file that is open. */
const RENAME_PAUSES_MS = IS_WINDOWS ? [10, 30, 100, 300, 600] : []
const IN_USE = ['EPERM', 'EBUSY', 'EACCES']
/** These errors of Windows say that a disk, such as a network drive, cannot flush a directory. */
const CANNOT_FLUSH = [...IN_USE, 'EISDIR', 'EINVAL', 'ENOTSUP', 'ENOSYS']

const isOneOf = (error: unknown, codes: string[]): boolean => codes.includes(`${(error as { code?: string }).code}`)

/** Windows flushes only what is open for writing. */
export const FLUSH_FLAGS = IS_WINDOWS ? constants.O_RDWR : constants.O_RDONLY

/** Whether one watch covers a whole tree. With a watch on each directory, Windows renames none above it, and macOS runs out. */
export const WATCHES_TREES = IS_WINDOWS || IS_MAC

/** Renames a file, and on Windows waits about a second for another program to close it. */
export async function rename(from: string, to: string): Promise<void> {
  for (const pauseMs of RENAME_PAUSES_MS) {
    try {
      return await renameOnce(from, to)
    } catch (error) {
      if (!isOneOf(error, IN_USE)) throw error
    }
    await delay(pauseMs)
  }
  return renameOnce(from, to)
}

/** Makes the names in a directory survive a power cut. */
export async function syncDirectory(directory: string): Promise<void> {
  try {
    const handle = await open(directory, FLUSH_FLAGS)
    await handle.sync().finally(() => handle.close())
  } catch (error) {
    if (!IS_WINDOWS || !isOneOf(error, CANNOT_FLUSH)) throw error
  }
}

/**
 * Follows a synced write of LevelDB. Its `fsync` leaves the data in the drive's cache on macOS, whereas a sync by Node
 * (F_FULLFSYNC) empties that cache for the whole drive. It is undefined on systems that do not need it.
 */
export const flushDrive: ((directory: string) => Promise<void>) | undefined = IS_MAC ? syncDirectory : undefined
