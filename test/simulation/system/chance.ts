/** Replaces the sources of randomness, including the ones inside OpenSSL. */
import crypto, { type KeyObject, type webcrypto } from 'node:crypto'
import { createRequire } from 'node:module'
import { promisify } from 'node:util'
import { state, unsimulated } from './kernel.ts'
import { forbid, replace, wrap, type AnyFunction } from './patch.ts'

const POOL_BYTES = 16_384
const PKCS8_PREFIXES: Record<string, string> = {
  ed25519: '302e020100300506032b657004220420',
  x25519: '302e020100300506032b656e04220420',
  'P-256': '3041020100301306072a8648ce3d020106082a8648ce3d030107042730250201010420',
}

let keyStream: crypto.Cipheriv
let pool = Buffer.alloc(0)

function fill<View extends ArrayBufferView>(view: View, offset = 0, length = view.byteLength - offset): View {
  if (pool.length < length) pool = keyStream.update(Buffer.alloc(Math.max(length, POOL_BYTES)))
  new Uint8Array(view.buffer, view.byteOffset + offset, length).set(pool.subarray(0, length))
  pool = pool.subarray(length)
  return view
}

function randomBytes(length: number, callback?: AnyFunction): Buffer {
  const bytes = fill(Buffer.alloc(length))
  if (callback !== undefined) setImmediate(callback, null, bytes)
  return bytes
}

function randomUUID(): string {
  const digits = randomBytes(15).toString('hex')
  return digits.replace(/(.{8})(.{4})(.{3})(.{3})/, '$1-$2-4$3-8$4-')
}

function generateKeyPairSync(type: string, options: any = {}) {
  const prefix = PKCS8_PREFIXES[options.namedCurve ?? type] ?? unsimulated(`a new key of the type ${type}`)
  const key = Buffer.concat([Buffer.from(prefix, 'hex'), randomBytes(32)])
  const privateKey = crypto.createPrivateKey({ key, format: 'der', type: 'pkcs8' })
  const encode = (one: KeyObject, encoding: any): any => (encoding === undefined ? one : one.export(encoding))
  return {
    privateKey: encode(privateKey, options.privateKeyEncoding),
    publicKey: encode(crypto.createPublicKey(privateKey), options.publicKeyEncoding),
  }
}

function generateKeyPair(type: string, ...rest: any[]): void {
  const callback = rest.pop()
  const { publicKey, privateKey } = generateKeyPairSync(type, rest[0])
  setImmediate(callback, null, publicKey, privateKey)
}

async function generateWebKey(algorithm: any, isExtractable: boolean, usages: webcrypto.KeyUsage[]) {
  const { privateKey, publicKey } = generateKeyPairSync((algorithm.name ?? algorithm).toLowerCase(), algorithm)
  const privateUsages = usages.filter((usage) => usage !== 'verify')
  return {
    privateKey: privateKey.toCryptoKey(algorithm, isExtractable, privateUsages),
    publicKey: publicKey.toCryptoKey(algorithm, true, usages.includes('verify') ? ['verify'] : []),
  }
}

/** OpenSSL draws the nonce of ECDSA itself. This derives it from the key and the message (RFC 6979). */
function signEcdsa(hash: string, data: any, key: KeyObject, format: 'der' | 'compact'): Uint8Array {
  const { crv, d } = key.export({ format: 'jwk' })
  if (crv !== 'P-256') unsimulated(`a signature on the curve ${crv}`)
  const { p256 } = createRequire(import.meta.url)('@noble/curves/nist.js')
  const hashed = crypto.hash(hash, Buffer.from(data), 'buffer')
  return Uint8Array.from(p256.sign(hashed, Buffer.from(d!, 'base64url'), { prehash: false, format }))
}

function seedSignatures(): void {
  wrap(crypto, 'sign', (real, [hash, data, given]) => {
    // Only EdDSA names no hash, and it draws nothing.
    if (hash === null || hash === undefined) return real(hash, data, given)
    const key = [given, given.key].find((one) => one instanceof crypto.KeyObject) ?? crypto.createPrivateKey(given)
    return Buffer.from(signEcdsa(hash, data, key, given.dsaEncoding === 'ieee-p1363' ? 'compact' : 'der'))
  })
  wrap(crypto.subtle, 'sign', async (real, [algorithm, key, data]) => {
    if (algorithm.name === 'RSA-PSS') unsimulated('a signature with RSA-PSS')
    if (algorithm.name !== 'ECDSA') return real(algorithm, key, data)
    return signEcdsa(algorithm.hash.name ?? algorithm.hash, data, crypto.KeyObject.from(key), 'compact').buffer
  })
}

export function simulateChance(seed: number): void {
  keyStream = crypto.createCipheriv('aes-256-ctr', crypto.hash('sha256', `${seed}`, 'buffer'), Buffer.alloc(16))
  const numbers = state.dice.fork()
  const randomInt = (first: number, end?: number): number =>
    end === undefined ? numbers.whole(0, first - 1) : numbers.whole(first, end - 1)
  Math.random = () => numbers.next()
  replace(generateKeyPair, {
    [promisify.custom]: async (type: string, options?: object) => generateKeyPairSync(type, options),
  })
  replace(crypto, { randomBytes, randomFillSync: fill, randomUUID, randomInt, generateKeyPairSync, generateKeyPair })
  replace(globalThis.crypto, { getRandomValues: fill, randomUUID })
  replace(crypto.subtle, { generateKey: generateWebKey })
  replace(crypto.ECDH.prototype, {
    generateKeys(this: crypto.ECDH, ...encoding: []) {
      this.setPrivateKey(randomBytes(32))
      return this.getPublicKey(...encoding)
    },
  })
  seedSignatures()
  forbid(crypto, 'crypto', ['randomFill', 'generateKey', 'generateKeySync', 'generatePrime', 'createSign'])
}
