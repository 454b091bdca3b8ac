// An AES-256-GCM envelope holds a unique prefix, the ciphertext and the tag, in this order. The prefix is either the nonce,
// or the salt from which the caller has derived a key for this envelope alone.
import { createCipheriv, createDecipheriv, type KeyObject } from 'node:crypto'

const CIPHER = 'aes-256-gcm'
export const NONCE_BYTES = 12
export const TAG_BYTES = 16
const ZERO_NONCE = new Uint8Array(NONCE_BYTES)

interface Keying {
  key: Uint8Array | KeyObject
  nonce: Uint8Array
  /** This data is authenticated, but not stored. */
  associated?: Uint8Array
}

/** The caller must guarantee that the key seals only one envelope, because the nonce is constant. */
export const singleUse = (key: Keying['key']): Keying => ({ key, nonce: ZERO_NONCE })

export function sealEnvelope(
  { key, nonce, associated }: Keying,
  prefix: Uint8Array,
  content: string | Uint8Array,
): Buffer {
  const cipher = createCipheriv(CIPHER, key, nonce)
  if (associated !== undefined) cipher.setAAD(associated)
  return Buffer.concat([prefix, cipher.update(content), cipher.final(), cipher.getAuthTag()])
}

/** @throws if the key is wrong or the envelope was altered */
export function openEnvelope({ key, nonce, associated }: Keying, prefixBytes: number, envelope: Uint8Array): Buffer {
  const decipher = createDecipheriv(CIPHER, key, nonce, { authTagLength: TAG_BYTES })
  if (associated !== undefined) decipher.setAAD(associated)
  decipher.setAuthTag(envelope.subarray(-TAG_BYTES))
  return Buffer.concat([decipher.update(envelope.subarray(prefixBytes, -TAG_BYTES)), decipher.final()])
}
