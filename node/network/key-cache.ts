import { createPrivateKey, createPublicKey, sign, verify } from 'node:crypto'
import type { Ed25519PrivateKey, Ed25519PublicKey } from '@libp2p/interface'
import { toString } from 'uint8arrays/to-string'
import { memoize } from '../../protocols/shared/memoize.ts'

const MAX_PUBLIC_KEYS = 1024
const SEED_BYTES = 32
const ED25519 = { kty: 'OKP', crv: 'Ed25519' }

const importedKey = memoize(MAX_PUBLIC_KEYS, (x) => createPublicKey({ format: 'jwk', key: { ...ED25519, x } }))

/**
 * libp2p imports a key into OpenSSL for each signature, which takes as long as the signature itself. Here the node's own
 * key is imported once, and so is each public one. Gossipsub makes these itself, so their class is changed.
 */
export function cacheKeys(own: Ed25519PrivateKey): void {
  const [d, x] = [toString(own.raw.subarray(0, SEED_BYTES), 'base64url'), toString(own.publicKey.raw, 'base64url')]
  const privateKey = createPrivateKey({ format: 'jwk', key: { ...ED25519, d, x } })
  own.sign = (data, options) => {
    options?.signal?.throwIfAborted()
    return sign(null, data.subarray(), privateKey)
  }
  const publicKeys = Object.getPrototypeOf(own.publicKey) as Ed25519PublicKey
  publicKeys.verify = verifyCached
}

function verifyCached(
  this: Ed25519PublicKey,
  ...[data, signature, options]: Parameters<Ed25519PublicKey['verify']>
): boolean {
  options?.signal?.throwIfAborted()
  return verify(null, data.subarray(), importedKey(toString(this.raw, 'base64url')), signature)
}
