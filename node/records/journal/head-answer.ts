import { formatNote } from '../../../consensus/tlog/index.ts'
import type { Member } from '../../../protocols/admission/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Journal } from './journal.ts'

/** Entries name a cell's data, so they stay in the cell, and a relay gets none. */
export function readsEntries(self: Pick<Member, 'cell'>, peer: Member | undefined): boolean {
  return peer?.cell === self.cell && peer.role !== 'relay'
}

export function refuseStranger(): CodedError {
  return new CodedError('E_JOURNAL_STRANGER', 'a journal stays in its cell, and relays do not read it', {
    hint: 'run the command on a full node or a witness of that cell',
  })
}

/**
 * Returns the head for another cell, with the proof that it extends the head which the caller knows. A caller that could
 * choose any earlier size would collect the hash of every entry, so it must know the root of that size.
 */
export async function provedHead(
  journal: Journal,
  { from = 0, root }: { from?: number | undefined; root?: Uint8Array | undefined },
): Promise<{ checkpoint: string; proof: Uint8Array[] }> {
  const { note, size } = await journal.checkpoint()
  const { tree } = journal.store
  const isKnown = root !== undefined && from <= size && Buffer.compare(await tree.root(from), root) === 0
  return { checkpoint: formatNote(note), proof: isKnown ? await tree.consistency(from, size) : [] }
}

/**
 * Returns the journal's head together with the entries that the caller lacks, which saves a follower a second request.
 *
 * @param from - the first entry that the caller lacks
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
