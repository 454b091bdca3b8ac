import { HASH_BYTES } from './hashes.ts'
import { fromBase64, parseNote, toBase64, type Note } from './note.ts'

/** How far a log has grown (C2SP tlog-checkpoint). */
export interface Head {
  readonly origin: string
  readonly size: number
  readonly root: Uint8Array
}

export interface Checkpoint extends Head {
  readonly note: Note
}

export function checkpointText({ origin, size, root }: Head): string {
  return `${origin}\n${size}\n${toBase64(root)}\n`
}

/** @returns undefined if the note is not a checkpoint */
export function parseCheckpoint(text: string): Checkpoint | undefined {
  const note = parseNote(text)
  const [origin = '', size = '', root = '', ...rest] = note?.text.split('\n') ?? []
  const hash = fromBase64(root)
  const entries = parseSize(size)
  // The text ends with a newline. Any further lines are extensions, which we neither check nor write.
  const isWhole = origin !== '' && rest.indexOf('') === rest.length - 1
  if (note === undefined || !isWhole || entries === undefined || hash?.byteLength !== HASH_BYTES) return undefined
  return { origin, size: entries, root: hash, note }
}

/** @returns undefined unless the text is a tree size in its canonical spelling */
export function parseSize(text: string): number | undefined {
  const size = /^(0|[1-9]\d{0,15})$/.test(text) ? Number(text) : undefined
  return Number.isSafeInteger(size) ? size : undefined
}
