import { TILE_WIDTH } from '../../../consensus/tlog/index.ts'
import type { JournalStore } from './store.ts'

export const DEFAULT_MAX_BYTES = 4_294_967_296
/** A trim goes down to this share of the limit, so that the next one is far off. */
const TRIMMED_SHARE = 0.8
/** Every journal keeps this many entries, whatever the limit. */
const LEAST_ENTRIES = 4 * TILE_WIDTH

export type Trimmable = Pick<JournalStore, 'first' | 'size' | 'pruneTo'> & Partial<Pick<JournalStore, 'dropHashes'>>

interface Journals {
  /** The current journal of this node. It keeps its hashes, because a new follower needs them all. */
  own: JournalStore
  /** The copies of other journals, and the journals that this node has left. */
  others: readonly Trimmable[]
  /** Returns the room of deleted rows to the file system, and measures what remains. */
  compactedBytes(): Promise<number>
}

/**
 * Shortens the longest journals until all fit, so a node that writes too much loses only its own history. It reads no clock.
 *
 * @returns whether the journals fit
 */
export async function trimJournals(journals: Journals, maxBytes: number, signal: AbortSignal): Promise<boolean> {
  const all = [journals.own, ...journals.others]
  const wantedBytes = TRIMMED_SHARE * maxBytes
  for (let most = all.reduce((longest, { size, first }) => Math.max(longest, size - first), 0); ;) {
    for (const store of journals.others) await store.dropHashes?.()
    const bytes = await journals.compactedBytes()
    if (bytes <= wantedBytes || most <= LEAST_ENTRIES) return bytes <= maxBytes
    signal.throwIfAborted()
    most = Math.max(LEAST_ENTRIES, Math.floor(most * Math.min(0.9, Math.max(0.5, wantedBytes / bytes))))
    for (const store of all) await store.pruneTo(store.size - most)
  }
}
