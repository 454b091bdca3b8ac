/** The payload of an age file, which is a series of sealed chunks. The viewer of links runs this too, so it needs no Node. */
import { CodedError } from '../../../protocols/shared/errors.ts'

export const CHUNK_BYTES = 65_536
export const TAG_BYTES = 16

/** ChaCha20-Poly1305 under the payload key. It returns undefined if the tag is wrong. */
export type OpenChunk = (nonce: Uint8Array, sealed: Uint8Array) => Uint8Array | undefined

export const damaged = (what: string): CodedError => new CodedError('E_FOLDER_INVALID', `an encrypted file ${what}`)

export function chunkNonce(index: number, isLast: boolean): Uint8Array {
  const nonce = new Uint8Array(12)
  new DataView(nonce.buffer).setUint32(7, index)
  nonce[11] = isLast ? 1 : 0
  return nonce
}

/** @throws {CodedError} E_FOLDER_INVALID */
export function openChunks(payload: Uint8Array, open: OpenChunk): Uint8Array[] {
  const parts: Uint8Array[] = []
  for (let at = 0; at === 0 || at < payload.length; at += CHUNK_BYTES + TAG_BYTES) {
    const next = at + CHUNK_BYTES + TAG_BYTES
    const plain = open(chunkNonce(parts.length, next >= payload.length), payload.subarray(at, next))
    if (plain === undefined || (plain.length === 0 && parts.length > 0)) throw damaged('was altered or cut short')
    parts.push(plain)
  }
  return parts
}
