import { sha256 } from '@noble/hashes/sha2.js'
import { Buffer } from 'buffer'
import { verifyStrict } from '../../../../../../../consensus/light/strict.ts'

export * from './ciphers.ts'

/** SHA-256 is the only one that is asked for. */
export function createHash(_name: 'sha256') {
  const state = sha256.create()
  const hasher = {
    update(bytes: Uint8Array) {
      state.update(bytes)
      return hasher
    },
    digest: (encoding?: BufferEncoding) => encoded(state.digest(), encoding),
  }
  return hasher
}

export function hash(_name: 'sha256', data: string | Uint8Array, encoding: BufferEncoding | 'buffer' = 'hex') {
  const digest = sha256(typeof data === 'string' ? Buffer.from(data) : data)
  return encoded(digest, encoding === 'buffer' ? undefined : encoding)
}

function encoded(digest: Uint8Array, encoding: BufferEncoding | undefined): Buffer | string {
  return encoding === undefined ? Buffer.from(digest) : Buffer.from(digest).toString(encoding)
}

export function randomBytes(size: number): Buffer {
  return Buffer.from(crypto.getRandomValues(new Uint8Array(size)))
}

/** Chooses ports and peers, where a slight bias does no harm. With one argument the range begins at 0. */
export function randomInt(first: number, second?: number): number {
  const [min, max] = second === undefined ? [0, first] : [first, second]
  return min + (crypto.getRandomValues(new Uint32Array(1))[0]! % (max - min))
}

const KEY_BYTES = 32

/** @returns the raw key, which is the end of its DER form, or the `x` of its JWK */
export function createPublicKey({ key }: { key: Uint8Array | { x: string } }): Uint8Array {
  return 'x' in key ? Buffer.from(key.x, 'base64url') : key.slice(-KEY_BYTES)
}

type VerifyCallback = (error: null, isValid: boolean) => void

/** ed25519 alone, by the same strict rule as in Node. */
export function verify(
  _: null,
  message: Uint8Array,
  key: Uint8Array,
  signature: Uint8Array,
  tell?: VerifyCallback,
): boolean {
  const isValid = verifyStrict(key, message, signature)
  tell?.(null, isValid)
  return isValid
}
