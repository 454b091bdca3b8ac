import { formatNote } from '../../../consensus/tlog/index.ts'
import type { Journal } from './journal.ts'

/**
 * Returns the journal's head together with the entries that the caller lacks, which saves a follower a second request.
 *
 * @param from - the first entry that the caller lacks; undefined if it may not read entries
 */
export async function headAnswer(
  journal: Journal,
  size?: number,
  from?: number,
): Promise<{ checkpoint: string; entries?: Uint8Array[] }> {
  const { note } = await journal.checkpoint(size)
  const head = { checkpoint: formatNote(note) }
  return from === undefined || from >= journal.store.size
    ? head
    : { ...head, entries: [...(await journal.store.read(from))] }
}
