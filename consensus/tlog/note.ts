import { hash } from 'node:crypto'
import { concat } from 'uint8arrays/concat'
import { fromString } from 'uint8arrays/from-string'
import { toString } from 'uint8arrays/to-string'
import { verifyBytes } from '../../protocols/shared/signature.ts'

/** Text that keys have signed, each under a name (C2SP signed-note). */
export interface Note {
  /** The text, including its final newline. */
  readonly text: string
  readonly signatures: readonly NoteSignature[]
}

export interface NoteSignature {
  readonly name: string
  readonly keyId: number
  readonly signature: Uint8Array
}

/** `timed` is what a witness signs: a cosignature with its time (C2SP tlog-cosignature). */
export type NoteKeyKind = 'plain' | 'timed'

export interface NoteKey {
  readonly name: string
  readonly kind: NoteKeyKind
  /** The raw ed25519 key. */
  readonly publicKey: Uint8Array
}

/** The byte before a key that tells its kind. */
export const NOTE_KINDS: Record<NoteKeyKind, number> = { plain: 1, timed: 4 }
/** The longest note that is read. It must fit 16 post-quantum signatures of nearly 5 kB each. */
export const MAX_NOTE_CHARS = 98_304
const MAX_SIGNATURES = 64
export const NOTE_NAME = /^[^\s+\p{White_Space}]{1,255}$/u
const TIME_BYTES = 8

export function kindOf(byte: number | undefined): NoteKeyKind | undefined {
  return (Object.keys(NOTE_KINDS) as NoteKeyKind[]).find((kind) => NOTE_KINDS[kind] === byte)
}

export function keyIdOf({ name, kind, publicKey }: NoteKey): number {
  const parts = [fromString(`${name}\n`), Uint8Array.of(NOTE_KINDS[kind]), publicKey]
  return viewOf(hash('sha256', concat(parts), 'buffer')).getUint32(0)
}

export function formatNote({ text, signatures }: Note): string {
  return `${text}\n${signatures.map(signatureLine).join('')}`
}

export function signatureLine({ name, keyId, signature }: NoteSignature): string {
  const id = new Uint8Array(4)
  viewOf(id).setUint32(0, keyId)
  return `— ${name} ${toBase64(concat([id, signature]))}\n`
}

/** @returns undefined if the text is not a note */
export function parseNote(note: string): Note | undefined {
  const end = note.lastIndexOf('\n\n')
  // oxlint-disable-next-line no-control-regex -- a note has none but newlines
  if (note.length > MAX_NOTE_CHARS || end < 1 || /[\0-\x09\x0b-\x1f]/.test(note)) return undefined
  const signatures = parseSignatures(note.slice(end + 2))
  return signatures && { text: note.slice(0, end + 1), signatures }
}

/** @returns undefined if a line is not a signature, or if there are no lines or too many */
export function parseSignatures(lines: string): NoteSignature[] | undefined {
  if (!lines.endsWith('\n')) return undefined
  const signatures = lines.slice(0, -1).split('\n').map(parseSignature)
  if (signatures.length > MAX_SIGNATURES) return undefined
  return signatures.every((signature) => signature !== undefined) ? signatures : undefined
}

function parseSignature(line: string): NoteSignature | undefined {
  const [dash, name = '', base64 = '', ...rest] = line.split(' ')
  const bytes = fromBase64(base64)
  if (dash !== '—' || !NOTE_NAME.test(name) || bytes === undefined || bytes.byteLength < 5 || rest.length > 0)
    return undefined
  return { name, keyId: viewOf(bytes).getUint32(0), signature: bytes.subarray(4) }
}

/** @returns undefined unless the text is canonical base64 */
export function fromBase64(text: string): Uint8Array | undefined {
  try {
    const bytes = fromString(text, 'base64pad')
    return toBase64(bytes) === text ? bytes : undefined
  } catch {
    return undefined
  }
}

export function toBase64(bytes: Uint8Array): string {
  return toString(bytes, 'base64pad')
}

function viewOf({ buffer, byteOffset, byteLength }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, byteLength)
}

/** Signs with a raw ed25519 signer. @param seconds - Unix time, for a key of kind `timed` */
export async function signText(
  text: string,
  key: NoteKey,
  sign: (message: Uint8Array) => Promise<Uint8Array> | Uint8Array,
  seconds = 0,
): Promise<NoteSignature> {
  const signature = await sign(messageOf(text, key.kind, seconds))
  const time = key.kind === 'timed' ? [timeBytes(seconds)] : []
  return { name: key.name, keyId: keyIdOf(key), signature: concat([...time, signature]) }
}

/** The result of checking a key's signature: undefined if the note has none, and `false` if it is invalid. */
export type Word = { readonly seconds: number | undefined } | false | undefined

/** Finds and checks the signature of a key. Other keys' signatures are ignored, even under the same name. */
export function wordOf({ text, signatures }: Note, key: NoteKey): Word {
  const keyId = keyIdOf(key)
  const found = signatures.find((one) => one.name === key.name && one.keyId === keyId)
  if (found === undefined) return undefined
  const isTimed = key.kind === 'timed'
  const own = found.signature.subarray(isTimed ? TIME_BYTES : 0)
  const seconds = isTimed && found.signature.byteLength > TIME_BYTES ? readTime(found.signature) : 0
  if (seconds === undefined || !verifyBytes(key.publicKey, messageOf(text, key.kind, seconds), own)) return false
  return { seconds: isTimed ? seconds : undefined }
}

function messageOf(text: string, kind: NoteKeyKind, seconds: number): Uint8Array {
  return fromString(kind === 'plain' ? text : `cosignature/v1\ntime ${seconds}\n${text}`)
}

function timeBytes(seconds: number): Uint8Array {
  const bytes = new Uint8Array(TIME_BYTES)
  viewOf(bytes).setBigUint64(0, BigInt(seconds))
  return bytes
}

function readTime(signature: Uint8Array): number | undefined {
  const seconds = Number(viewOf(signature).getBigUint64(0))
  return Number.isSafeInteger(seconds) ? seconds : undefined
}
