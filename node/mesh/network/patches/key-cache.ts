import { createPrivateKey, createPublicKey, sign, verify } from 'node:crypto'
import { publicKeyFromRaw } from '@libp2p/crypto/keys'
import type { Ed25519PrivateKey, Ed25519PublicKey } from '@libp2p/interface'
import { toString } from 'uint8arrays/to-string'
import { memoize } from '../../../../protocols/shared/memoize.ts'

const MAX_PUBLIC_KEYS = 1024
const KEY_BYTES = 32
const ED25519 = { kty: 'OKP', crv: 'Ed25519' }

const importedKey = memoize(MAX_PUBLIC_KEYS, (x) => createPublicKey({ format: 'jwk', key: { ...ED25519, x } }))

/** libp2p imports a key into OpenSSL for each signature, which takes as long as the signature. This imports it once. */
export function cacheKeys(own: Ed25519PrivateKey): void {
  const [d, x] = [toString(own.raw.subarray(0, KEY_BYTES), 'base64url'), toString(own.publicKey.raw, 'base64url')]
  const privateKey = createPrivateKey({ format: 'jwk', key: { ...ED25519, d, x } })
  own.sign = (data, options) => {
    options?.signal?.throwIfAborted()
    return sign(null, data.subarray(), privateKey)
  }
}

/**
 * Does the same for public keys. Gossipsub makes these itself, so this changes their class for the whole process. Only
 * `kairos run` calls it; a program that embeds a node keeps libp2p as it is.
 */
export function cachePublicKeys(): void {
  const publicKeys = Object.getPrototypeOf(publicKeyFromRaw(new Uint8Array(KEY_BYTES))) as Ed25519PublicKey
  publicKeys.verify = verifyCached
}

function verifyCached(
  this: Ed25519PublicKey,
  ...[data, signature, options]: Parameters<Ed25519PublicKey['verify']>
): boolean {
  options?.signal?.throwIfAborted()
  return verify(null, data.subarray(), importedKey(toString(this.raw, 'base64url')), signature)
}
