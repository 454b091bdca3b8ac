import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto'
import type { Ed25519PrivateKey } from '@libp2p/interface'

const CIPHER = 'aes-256-gcm'
const NONCE_BYTES = 12
const TAG_BYTES = 16
const KEY_BYTES = 32

export const seedOf = (key: Ed25519PrivateKey): Uint8Array => key.raw.subarray(0, KEY_BYTES)

export function keyFor(key: Ed25519PrivateKey, purpose: string): Buffer {
  return Buffer.from(hkdfSync('sha256', seedOf(key), '', `kairos/sealing/1 ${purpose}`, KEY_BYTES))
}

/** @param place - is authenticated too, so that the result cannot be moved elsewhere */
export function encrypt(key: Uint8Array, place: string | Uint8Array, content: Uint8Array): Buffer {
  const nonce = randomBytes(NONCE_BYTES)
  const cipher = createCipheriv(CIPHER, key, nonce).setAAD(Buffer.from(place))
  return Buffer.concat([nonce, cipher.update(content), cipher.final(), cipher.getAuthTag()])
}

/** @returns undefined for another key or place, and for an altered box */
export function decrypt(key: Uint8Array, place: string | Uint8Array, box: Uint8Array): Buffer | undefined {
  try {
    const decipher = createDecipheriv(CIPHER, key, box.subarray(0, NONCE_BYTES), { authTagLength: TAG_BYTES })
    decipher.setAAD(Buffer.from(place)).setAuthTag(box.subarray(-TAG_BYTES))
    return Buffer.concat([decipher.update(box.subarray(NONCE_BYTES, -TAG_BYTES)), decipher.final()])
  } catch {
    return undefined
  }
}
