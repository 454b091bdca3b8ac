import { isStrictKey } from '../../protocols/shared/signature.ts'
import { fromBase64, keyIdOf, kindOf, NOTE_KINDS, NOTE_NAME, type NoteKey } from './note.ts'

/** A key as operators of logs and witnesses give it to each other: `NAME+ID+KEY` (C2SP signed-note). */
export function formatVerifierKey(key: NoteKey): string {
  const bytes = Buffer.concat([Uint8Array.of(NOTE_KINDS[key.kind]), key.publicKey])
  return `${key.name}+${hexOf(keyIdOf(key))}+${bytes.toString('base64')}`
}

/** @returns undefined if the text is not a verifier key, is truncated, or is not an ed25519 key */
export function parseVerifierKey(text: string): NoteKey | undefined {
  // The base64 key may itself contain a plus sign.
  const [name = '', id, ...rest] = text.split('+')
  const bytes = fromBase64(rest.join('+'))
  const kind = kindOf(bytes?.[0])
  if (!NOTE_NAME.test(name) || bytes === undefined || kind === undefined) return undefined
  const key: NoteKey = { name, kind, publicKey: bytes.subarray(1) }
  return isStrictKey(key.publicKey) && id === hexOf(keyIdOf(key)) ? key : undefined
}

function hexOf(keyId: number): string {
  return keyId.toString(16).padStart(8, '0')
}
