import { rest } from '../../../protocols/shared/pause.ts'
import { rowOf } from './entry-row.ts'
import { beginOf, entriesFrom, type Listing } from './reader.ts'
import type { JournalRow } from './schemas.ts'
import type { JournalStore } from './store.ts'

const LOOK_MS = 250

/**
 * Yields the existing entries, from a starting point or the last ones, and then new entries until `signal` aborts.
 *
 * @param storeOf - called each time, because a node that was restored from an older copy starts another journal
 */
export async function* tailEntries(
  storeOf: () => Promise<JournalStore>,
  listing: Listing,
  signal: AbortSignal,
): AsyncGenerator<JournalRow> {
  let store = await storeOf()
  let next = await beginOf(store, listing, store.size, signal)
  while (!signal.aborted) {
    const now = await storeOf()
    if (now !== store) [store, next] = [now, 0]
    const { size: end } = store
    for await (const [index, entry] of entriesFrom(store, next, { end, kind: listing.kind, signal }))
      yield rowOf(index, entry)
    next = end
    await rest(LOOK_MS, signal)
  }
}
