import { parseCheckpoint, type Checkpoint } from './checkpoint.ts'
import { HASH_BYTES } from './hashes.ts'
import { formatNote, fromBase64, toBase64 } from './note.ts'

/** An offline proof that an entry is in a log (C2SP tlog-proof). */
export interface ProofFile {
  /** Application data, which is not signed. */
  readonly extra: Uint8Array | undefined
  readonly index: number
  readonly proof: readonly Uint8Array[]
  readonly checkpoint: Checkpoint
}

const FIRST_LINE = 'c2sp.org/tlog-proof@v1'
/** The depth of a tree of 2⁶³ entries. */
const MAX_HASHES = 63
/** Longest file that is read. */
export const MAX_PROOF_CHARS = 65_536

export function formatProof({ extra, index, proof, checkpoint }: ProofFile): string {
  const lines = [
    FIRST_LINE,
    ...(extra === undefined ? [] : [`extra ${toBase64(extra)}`]),
    `index ${index}`,
    ...proof.map(toBase64),
    '',
    formatNote(checkpoint.note),
  ]
  return lines.join('\n')
}

/** @returns undefined if the text is not a proof file */
export function parseProof(text: string): ProofFile | undefined {
  const end = text.indexOf('\n\n')
  if (text.length > MAX_PROOF_CHARS || end < 0) return undefined
  const [first, ...lines] = text.slice(0, end).split('\n')
  const extra = lines[0]?.startsWith('extra ') === true ? fromBase64(lines.shift()!.slice('extra '.length)) : undefined
  const [, index] = /^index (0|[1-9]\d{0,15})$/.exec(lines.shift() ?? '') ?? []
  const proof = lines.map(fromBase64)
  const checkpoint = parseCheckpoint(text.slice(end + 2))
  if (first !== FIRST_LINE || index === undefined || checkpoint === undefined || proof.length > MAX_HASHES)
    return undefined
  if (!proof.every((hash) => hash?.byteLength === HASH_BYTES)) return undefined
  return { extra, index: Number(index), proof: proof as Uint8Array[], checkpoint }
}
