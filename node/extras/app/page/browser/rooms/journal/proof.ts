import { decode, Link, type Data } from '../../../../../../../consensus/light/cbor.ts'
import { checkProof } from '../../../../../../records/journal/check-proof.ts'
import type { Entry } from '../../../../../../records/journal/entries.ts'
import { rowOf } from '../../../../../../records/journal/entry-row.ts'
import type { JournalRow } from '../../../../../../records/journal/schemas.ts'
import { textIn } from '../../../../../../base/text/decode.ts'
import { ApiError, refusalOf } from '../../api.ts'
import { t } from '../../words.ts'

/** Twice the size limit of a proof, in case it was saved as UTF-16. */
export const MAX_BYTES = 131_072
const MAX_ITEMS = 4096

/** What a proof proves; checked in this page, without asking anybody. */
export interface Proven {
  row: JournalRow
  /** The number of entries in the journal when it was signed. */
  size: number
  peerId: string
  meshId: string
  /** The peer ids of the witnesses that checked the journal up to that size. */
  witnesses: readonly string[]
}

/** @throws {ApiError} why it proves nothing */
export function proven(bytes: Uint8Array, name: string): Proven {
  const text = bytes.length > MAX_BYTES ? undefined : textIn(bytes)?.replaceAll('\r\n', '\n')
  if (text === undefined) throw new ApiError('E_JOURNAL_PROOF', t('{0}: this is not a proof of a journal entry', name))
  try {
    const { index, entry, checkpoint, peerId, meshId, witnesses } = checkProof(text, name)
    return { row: rowIn(index, entry), size: checkpoint.size, peerId, meshId, witnesses }
  } catch (error) {
    throw refusalOf(error)
  }
}

/** The entry may have a form that this release does not know. */
function rowIn(index: number, entry: Uint8Array): JournalRow {
  const said = plain(decode(entry, MAX_ITEMS))
  try {
    return rowOf(index, said as Entry)
  } catch {
    const time = new Date(0).toISOString()
    return { index, time, kind: 'event', type: 'unreadable', data: { said } }
  }
}

function plain(value: Data): unknown {
  if (value instanceof Uint8Array) return value
  if (value instanceof Link) return 'CID'
  if (value instanceof Map) return Object.fromEntries([...value].map(([key, inner]) => [key, plain(inner)]))
  return Array.isArray(value) ? value.map(plain) : value
}
