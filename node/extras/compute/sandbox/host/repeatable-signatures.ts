// OpenSSL's randomness cannot be seeded. In a repeatable job, Node therefore checks and signs as usual, and a signature that
// depends on chance is then made again from known bytes. That gives no secret away: the salt of RSA-PSS is public, and
// ECDSA derives its nonce from the private key and the message (RFC 6979).
import * as crypto from 'node:crypto'
import { p256, p384, p521 } from '@noble/curves/nist.js'

type Key = crypto.webcrypto.CryptoKey
type Parameters = { name: string; hash: string | { name: string }; saltLength: number }

const CURVES = { 'P-256': p256, 'P-384': p384, 'P-521': p521 }
const RAW = crypto.constants.RSA_NO_PADDING

const digest = (hash: string, ...parts: Uint8Array[]): Buffer => crypto.hash(hash, Buffer.concat(parts), 'buffer')
const curveOf = (key: Key) => CURVES[(key.algorithm as crypto.webcrypto.EcKeyAlgorithm).namedCurve as 'P-256']
const rsaOf = (key: Key) => key.algorithm as crypto.webcrypto.RsaHashedKeyAlgorithm

/** Applies the mask MGF1 of RFC 8017. */
function masked(hash: string, seed: Uint8Array, bytes: Uint8Array): Uint8Array {
  let mask = Buffer.alloc(0)
  for (let count = 0; mask.length < bytes.length; count++)
    mask = Buffer.concat([mask, digest(hash, seed, Uint8Array.of(0, 0, count >> 8, count))])
  return bytes.map((byte, at) => byte ^ mask[at]!)
}

const padded = (length: number, ...parts: Uint8Array[]): Buffer =>
  Buffer.concat([Buffer.alloc(length), ...parts]).subarray(-length)

/** RFC 8017, section 9.1.1. */
function signPss(key: Key, data: Uint8Array, salt: Uint8Array): Uint8Array {
  const { hash, modulusLength } = rsaOf(key)
  const length = Math.ceil((modulusLength - 1) / 8)
  const seed = digest(hash.name, Buffer.alloc(8), digest(hash.name, data), salt)
  const block = masked(hash.name, seed, padded(length - seed.length - 1, Uint8Array.of(1), salt))
  block[0]! &= 0xff >> (8 * length - modulusLength + 1)
  const encoded = padded(Math.ceil(modulusLength / 8), block, seed, Uint8Array.of(0xbc))
  return crypto.privateEncrypt({ key: crypto.KeyObject.from(key), padding: RAW }, encoded)
}

/** Returns the `sign` of one run of a job. Stored results depend on the bytes that it takes. */
export function createSigner(): (args: unknown[]) => Promise<ArrayBuffer> {
  const stream = crypto.createCipheriv('aes-128-ctr', new Uint8Array(16), new Uint8Array(16))
  const next = (length: number): Buffer => stream.update(new Uint8Array(length))
  const buffer = (bytes: Uint8Array): ArrayBuffer => Uint8Array.from(bytes).buffer
  next(4)
  return async (args) => {
    const [how, key, data] = args as [Parameters, Key, Uint8Array<ArrayBuffer>]
    const result = await crypto.subtle.sign(how, key, data)
    if (key.algorithm.name === 'RSA-PSS') return buffer(signPss(key, data, next(Math.trunc(how.saltLength))))
    if (key.algorithm.name !== 'ECDSA') return result
    const secret = Buffer.from(crypto.KeyObject.from(key).export({ format: 'jwk' }).d!, 'base64url')
    const hashed = digest(typeof how.hash === 'object' ? how.hash.name : how.hash, data)
    return buffer(curveOf(key).sign(hashed, secret, { prehash: false, lowS: false, extraEntropy: next(32) }))
  }
}
