import { hkdfSync, randomBytes } from 'node:crypto'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { NONCE_BYTES, openEnvelope, sealEnvelope } from './envelope.ts'

const KEY_BYTES = 32

export const seedOf = (key: Ed25519PrivateKey): Uint8Array => key.raw.subarray(0, KEY_BYTES)

export function keyFor(key: Ed25519PrivateKey, purpose: string): Buffer {
  return Buffer.from(hkdfSync('sha256', seedOf(key), '', `kairos/sealing/1 ${purpose}`, KEY_BYTES))
}

/** @param place - is authenticated too, so that the result cannot be moved elsewhere */
export function encrypt(key: Uint8Array, place: string | Uint8Array, content: Uint8Array): Buffer {
  const nonce = randomBytes(NONCE_BYTES)
  return sealEnvelope({ key, nonce, associated: Buffer.from(place) }, nonce, content)
}

/** @returns undefined for another key or place, and for an altered box */
export function decrypt(key: Uint8Array, place: string | Uint8Array, box: Uint8Array): Buffer | undefined {
  try {
    return openEnvelope({ key, nonce: box.subarray(0, NONCE_BYTES), associated: Buffer.from(place) }, NONCE_BYTES, box)
  } catch {
    return undefined
  }
}
