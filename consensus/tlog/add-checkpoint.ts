import { parseCheckpoint, parseSize, type Checkpoint } from './checkpoint.ts'
import { HASH_BYTES } from './hashes.ts'
import { formatNote, fromBase64, MAX_NOTE_CHARS } from './note.ts'

/** What a log sends to a witness to have a checkpoint signed (C2SP tlog-witness). */
export interface AddCheckpoint {
  /** The log's size when the witness last signed it; 0 if it never did. */
  readonly old: number
  /** The consistency proof that the log has only grown since then. */
  readonly proof: readonly Uint8Array[]
  readonly checkpoint: Checkpoint
}

/** The content type of the answer that gives the size known to the witness, if that is not `old`. */
export const SIZE_TYPE = 'text/x.tlog.size'
/** The depth of a tree of 2⁶³ entries. */
const MAX_HASHES = 63
const HASH_LINE_CHARS = 45
/** Longest request that is read. */
export const MAX_ADD_CHECKPOINT_BYTES = 32 + MAX_HASHES * HASH_LINE_CHARS + MAX_NOTE_CHARS

export function formatAddCheckpoint({ old, proof, checkpoint }: AddCheckpoint): string {
  const hashes = proof.map((hash) => `${Buffer.from(hash).toString('base64')}\n`)
  return `old ${old}\n${hashes.join('')}\n${formatNote(checkpoint.note)}`
}

/** @returns undefined if the text is not such a request */
export function parseAddCheckpoint(text: string): AddCheckpoint | undefined {
  const end = text.indexOf('\n\n')
  const [first = '', ...lines] = text.slice(0, Math.max(end, 0)).split('\n', MAX_HASHES + 2)
  const old = first.startsWith('old ') ? parseSize(first.slice('old '.length)) : undefined
  const checkpoint = parseCheckpoint(text.slice(end + 2))
  if (end < 0 || old === undefined || checkpoint === undefined || lines.length > MAX_HASHES) return undefined
  const proof = lines.map(fromBase64)
  return proof.every((hash) => hash?.byteLength === HASH_BYTES)
    ? { old, proof: proof as Uint8Array[], checkpoint }
    : undefined
}
