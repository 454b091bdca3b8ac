// OpenSSL's randomness cannot be seeded. In a job, Node therefore checks and performs an operation as usual, and a result
// that depends on chance is then made again from the job's own random bytes.
import * as crypto from 'node:crypto'
import { invert } from '@noble/curves/abstract/modular.js'
import { p256, p384, p521 } from '@noble/curves/nist.js'
import { bytesToNumberBE, numberToVarBytesBE } from '@noble/curves/utils.js'

type Key = crypto.webcrypto.CryptoKey
type Random = (length: number) => Buffer
type Parameters = { hash?: string | { name: string }; saltLength?: number; label?: Uint8Array; modulusLength?: number }

const CURVES = { 'P-256': p256, 'P-384': p384, 'P-521': p521 }
const RAW = crypto.constants.RSA_NO_PADDING
const SMALLEST_RSA_BITS = 512

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64url')
const digest = (hash: string, ...parts: Uint8Array[]): Buffer => crypto.hash(hash, Buffer.concat(parts), 'buffer')
const curveOf = (key: Key) => CURVES[(key.algorithm as crypto.webcrypto.EcKeyAlgorithm).namedCurve as 'P-256']
const rsaOf = (key: Key) => key.algorithm as crypto.webcrypto.RsaHashedKeyAlgorithm

function prime(bits: number, e: bigint, random: Random): bigint {
  for (;;) {
    const candidate = BigInt.asUintN(bits, bytesToNumberBE(random(Math.ceil(bits / 8)))) | (3n << BigInt(bits - 2)) | 1n
    let [a, b] = [candidate - 1n, e]
    while (b !== 0n) [a, b] = [b, a % b]
    if (a === 1n && crypto.checkPrimeSync(candidate)) return candidate
  }
}

function privateKeyLike(model: Key, bits: number, random: Random): crypto.KeyObject {
  const jwk = crypto.KeyObject.from(model).export({ format: 'jwk' })
  if (jwk.kty === 'OKP') {
    const key = crypto.KeyObject.from(model).export({ format: 'der', type: 'pkcs8' })
    return crypto.createPrivateKey({
      key: Buffer.concat([key.subarray(0, -32), random(32)]),
      format: 'der',
      type: 'pkcs8',
    })
  }
  if (jwk.kty === 'EC') {
    const curve = curveOf(model)
    const d = curve.utils.randomSecretKey(random(curve.lengths.seed!))
    const point = curve.getPublicKey(d, false).subarray(1)
    Object.assign(jwk, { d: text(d), x: text(point.subarray(0, d.length)), y: text(point.subarray(d.length)) })
  } else {
    const e = bytesToNumberBE(rsaOf(model).publicExponent)
    const [p, q] = [prime(Math.ceil(bits / 2), e, random), prime(Math.floor(bits / 2), e, random)]
    const d = invert(e, (p - 1n) * (q - 1n))
    const numbers = { n: p * q, d, p, q, dp: d % (p - 1n), dq: d % (q - 1n), qi: invert(q, p) }
    for (const [name, value] of Object.entries(numbers)) jwk[name] = text(numberToVarBytesBE(value))
  }
  return crypto.createPrivateKey({ key: jwk, format: 'jwk' })
}

function keysLike(made: Key | crypto.webcrypto.CryptoKeyPair, bits: number, random: Random): unknown {
  const like = (key: crypto.KeyObject, { algorithm, extractable, usages }: Key): Key =>
    key.toCryptoKey(algorithm, extractable, usages)
  if ('type' in made) return like(crypto.createSecretKey(random(crypto.KeyObject.from(made).symmetricKeySize!)), made)
  const key = privateKeyLike(made.privateKey, bits, random)
  return { publicKey: like(crypto.createPublicKey(key), made.publicKey), privateKey: like(key, made.privateKey) }
}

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

/** RFC 8017, section 7.1.1. */
function encryptOaep(key: Key, data: Uint8Array, label: Uint8Array | undefined, random: Random): Uint8Array {
  const { hash, modulusLength } = rsaOf(key)
  const head = digest(hash.name, label ?? Buffer.alloc(0))
  const seed = random(head.length)
  const rest = padded(Math.ceil(modulusLength / 8) - 2 * head.length - 1, Uint8Array.of(1), data)
  const block = masked(hash.name, seed, Buffer.concat([head, rest]))
  const encoded = Buffer.concat([Uint8Array.of(0), masked(hash.name, block, seed), block])
  return crypto.publicEncrypt({ key: crypto.KeyObject.from(key), padding: RAW }, encoded)
}

async function exported(format: 'raw' | 'jwk', key: Key): Promise<Uint8Array> {
  if (format === 'jwk') return Buffer.from(JSON.stringify(await crypto.subtle.exportKey(format, key)))
  return new Uint8Array(await crypto.subtle.exportKey(format, key))
}

export async function performSeeded(
  perform: (...args: unknown[]) => Promise<unknown>,
  method: string,
  args: unknown[],
  random: Random,
): Promise<unknown> {
  const [how, key, data] = (method === 'wrapKey' ? [args[3], args[2]] : args) as [Parameters, Key, Uint8Array]
  if (method === 'generateKey') {
    const bits = Math.trunc(Number(how?.modulusLength))
    const quick = bits > SMALLEST_RSA_BITS ? args.with(0, { ...how, modulusLength: SMALLEST_RSA_BITS }) : args
    return keysLike((await perform(...quick)) as Key, bits, random)
  }
  const result = await perform(...args)
  const buffer = (bytes: Uint8Array): ArrayBuffer => Uint8Array.from(bytes).buffer
  if (key.algorithm.name === 'RSA-PSS') return buffer(signPss(key, data, random(Math.trunc(how.saltLength!))))
  if (key.algorithm.name === 'RSA-OAEP')
    return buffer(encryptOaep(key, data ?? (await exported(args[0] as 'raw', args[1] as Key)), how.label, random))
  if (key.algorithm.name !== 'ECDSA') return result
  const secret = Buffer.from(crypto.KeyObject.from(key).export({ format: 'jwk' }).d!, 'base64url')
  const hashed = digest(typeof how.hash === 'object' ? how.hash.name : how.hash!, data)
  return buffer(curveOf(key).sign(hashed, secret, { prehash: false, lowS: false, extraEntropy: random(32) }))
}
