import type { Entry } from './entry.ts'
import type { Space } from './spaces.ts'

const MIB = 1_048_576
const MAX_KEYS = 100_000
/** An entry names up to this many writers without choosing. */
export const MAX_WRITERS = 64
/** A node learns at most this many spaces from one cell, so that no cell can use up the room for the others. */
export const MAX_SPACES_FROM_CELL = 128
/** The size of all archives of a node. Further deletions stay in memory, where they count. */
export const MAX_ARCHIVED_BYTES = 1024 * MIB

/** These limits apply to the entries in memory. `writers` is the limit for one key. */
export const OWN_LIMITS = { writers: 1000, keys: MAX_KEYS, bytes: 128 * MIB, nodeBytes: 384 * MIB }
/** The sides of a partition can each fill a space, so a replica accepts more from others than it writes itself. */
export const HELD_LIMITS = { writers: 2000, keys: 2 * MAX_KEYS, bytes: 256 * MIB, nodeBytes: 512 * MIB }
export type Limits = typeof OWN_LIMITS

/** @returns the limit that an entry would exceed, or undefined */
export function limitFor({ replica }: Space, entry: Entry, limits: Limits, all: readonly Space[]): string | undefined {
  const { writer, writes, bytes } = entry
  const keys = writes.map(({ key }) => key)
  if (keys.some((key) => !replica.hasRoomFor(writer, key, limits.writers)))
    return `${limits.writers} writing nodes for one key`
  const newKeys = keys.filter((key) => !replica.hasKey(key)).length
  // Reading a key recalls it from the archive whatever the limits are, but it may stay in memory only within them.
  const isReviving = writes.some(({ key, isDeletion }) => !isDeletion && replica.isDeleted(key))
  if ((newKeys > 0 || isReviving) && replica.keyCount + newKeys > limits.keys) return `${limits.keys} keys`
  const growth = bytes.length - replica.replaceableBytes(writer, keys)
  if (growth <= 0 && !isReviving) return undefined
  const total = all.reduce((sum, space) => sum + space.replica.bytes, growth)
  if (replica.bytes + growth > limits.bytes) return `${limits.bytes / MIB} MiB`
  return total > limits.nodeBytes ? `${limits.nodeBytes / MIB} MiB for all spaces of a node` : undefined
}

export const storedBytes = ({ replica, archive }: Space): number => replica.bytes + archive.bytes
export const archivedBytes = (all: readonly Space[]): number => all.reduce((sum, { archive }) => sum + archive.bytes, 0)
