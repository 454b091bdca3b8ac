import { createPrivateKey, createPublicKey, createSecretKey, diffieHellman, type KeyObject } from 'node:crypto'
import type { ICryptoInterface } from '@chainsafe/libp2p-noise'
import { asCrypto, defaultCrypto, nodeCrypto } from '@chainsafe/libp2p-noise/crypto'
import { countBuffers } from '../../../base/host/heap.ts'

/** For shorter messages, the wasm cipher is faster than a call to OpenSSL. */
const NATIVE_FROM_BYTES = 800

/** Caches Node's key objects. Making one takes as long as encrypting 30 KB, and Noise would make one per message. */
const keys = new WeakMap<Uint8Array, Uint8Array>()

function keyOf(bytes: Uint8Array): Uint8Array {
  let key = keys.get(bytes)
  // Noise only passes the key on to Node, which accepts bytes or a key object.
  if (key === undefined) keys.set(bytes, (key = createSecretKey(bytes) as unknown as Uint8Array))
  return key
}

const X25519 = { kty: 'OKP', crv: 'X25519' }
const privateKeys = new WeakMap<object, KeyObject>()
const base64url = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64url')

/** The cryptography of @chainsafe/libp2p-noise, with its keys kept for as long as their connection. */
export const noiseCrypto: ICryptoInterface = {
  ...defaultCrypto,
  generateX25519KeyPair() {
    const pair = defaultCrypto.generateX25519KeyPair()
    const key = { ...X25519, d: base64url(pair.privateKey), x: base64url(pair.publicKey) }
    privateKeys.set(pair.privateKey, createPrivateKey({ format: 'jwk', key }))
    return pair
  },
  // The library reads both keys from DER each time, which takes OpenSSL longer than the exchange.
  generateX25519SharedKey(own, other) {
    const privateKey = privateKeys.get(own)
    if (privateKey === undefined) return defaultCrypto.generateX25519SharedKey(own, other)
    const publicKey = createPublicKey({ format: 'jwk', key: { ...X25519, x: base64url(other.subarray()) } })
    return diffieHellman({ privateKey, publicKey })
  },
  chaCha20Poly1305Encrypt(plaintext, nonce, ad, key) {
    if (plaintext.byteLength < NATIVE_FROM_BYTES) return asCrypto.chaCha20Poly1305Encrypt(plaintext, nonce, ad, key)
    countBuffers(plaintext.byteLength)
    return nodeCrypto.chaCha20Poly1305Encrypt(plaintext, nonce, ad, keyOf(key))
  },
  chaCha20Poly1305Decrypt(ciphertext, nonce, ad, key, target) {
    if (ciphertext.byteLength < NATIVE_FROM_BYTES)
      return asCrypto.chaCha20Poly1305Decrypt(ciphertext, nonce, ad, key, target)
    countBuffers(ciphertext.byteLength)
    return nodeCrypto.chaCha20Poly1305Decrypt(ciphertext, nonce, ad, keyOf(key))
  },
}
