/** The part of `node:crypto` that the format of folders uses: X25519, HKDF and HMAC with SHA-256, and ChaCha20-Poly1305. */
import { chacha20poly1305 } from '@noble/ciphers/chacha.js'
import { x25519 } from '@noble/curves/ed25519.js'
import { hkdf } from '@noble/hashes/hkdf.js'
import { hmac } from '@noble/hashes/hmac.js'
import { sha256 } from '@noble/hashes/sha2.js'
import { Buffer } from 'buffer'

export { equalBytes as timingSafeEqual } from '@noble/ciphers/utils.js'

const KEY_BYTES = 32
const TAG_BYTES = 16

const bytesOf = (data: string | Uint8Array): Uint8Array => (typeof data === 'string' ? Buffer.from(data) : data)

export const createSecretKey = (bytes: Uint8Array): Uint8Array => bytes

/** @param key - an X25519 key in DER form, which ends with the secret */
export function createPrivateKey({ key }: { key: Uint8Array }) {
  const secret = key.subarray(-KEY_BYTES)
  return { secret, export: () => ({ x: Buffer.from(x25519.getPublicKey(secret)).toString('base64url') }) }
}

export function generateKeyPairSync(_type: 'x25519') {
  const key = createPrivateKey({ key: x25519.utils.randomSecretKey() })
  return { privateKey: key, publicKey: key }
}

/** Throws for a point of low order, as Node does. */
export function diffieHellman(keys: { privateKey: { secret: Uint8Array }; publicKey: Uint8Array }): Buffer {
  return Buffer.from(x25519.getSharedSecret(keys.privateKey.secret, keys.publicKey))
}

export function hkdfSync(_name: 'sha256', key: Uint8Array, salt: string | Uint8Array, info: string, length: number) {
  return Uint8Array.from(hkdf(sha256, key, bytesOf(salt), bytesOf(info), length)).buffer
}

export function createHmac(_name: 'sha256', key: Uint8Array) {
  return { update: (data: string | Uint8Array) => ({ digest: () => Buffer.from(hmac(sha256, key, bytesOf(data))) }) }
}

/** `update` takes the whole message, and is called once. */
export function createCipheriv(_name: 'chacha20-poly1305', key: Uint8Array, nonce: Uint8Array) {
  let sealed: Uint8Array
  return {
    update: (plain: Uint8Array) => (sealed = chacha20poly1305(key, nonce).encrypt(plain)).subarray(0, -TAG_BYTES),
    final: () => new Uint8Array(),
    getAuthTag: () => sealed.subarray(-TAG_BYTES),
  }
}

/** `update` takes the whole message, and is called once, after `setAuthTag`. As in Node, `final` throws for a forgery. */
export function createDecipheriv(_name: 'chacha20-poly1305', key: Uint8Array, nonce: Uint8Array) {
  let tag: Uint8Array
  let plain: Uint8Array | undefined
  return {
    setAuthTag: (given: Uint8Array) => void (tag = given),
    update(sealed: Uint8Array): Uint8Array {
      try {
        plain = chacha20poly1305(key, nonce).decrypt(Buffer.concat([sealed, tag]))
      } catch {
        return new Uint8Array()
      }
      return Buffer.from(plain.buffer as ArrayBuffer, plain.byteOffset, plain.length)
    },
    final(): void {
      if (plain === undefined) throw new Error('the message is not authentic')
    },
  }
}
