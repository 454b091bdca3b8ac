import { createPrivateKey, sign } from 'node:crypto'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { toString } from 'uint8arrays/to-string'

const KEY_BYTES = 32

/**
 * libp2p imports a key into OpenSSL for each signature, which takes three times as long as the signature. Each write of a
 * register is signed, so the node's key is imported once.
 */
export function importSigningKey(own: Ed25519PrivateKey): Ed25519PrivateKey {
  const [d, x] = [toString(own.raw.subarray(0, KEY_BYTES), 'base64url'), toString(own.publicKey.raw, 'base64url')]
  const privateKey = createPrivateKey({ format: 'jwk', key: { kty: 'OKP', crv: 'Ed25519', d, x } })
  return {
    type: own.type,
    raw: own.raw,
    publicKey: own.publicKey,
    equals: (other) => own.equals(other),
    sign(data, options) {
      options?.signal?.throwIfAborted()
      return sign(null, data.subarray(), privateKey)
    },
  }
}
