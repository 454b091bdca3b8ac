// Node's WebCrypto for scripts. A key lives in the script's memory, and travels with each call that uses it.
import {
  createPrivateKey,
  createPublicKey,
  createSecretKey,
  KeyObject,
  randomBytes,
  subtle,
  type webcrypto,
} from 'node:crypto'
import { types } from 'node:util'
import { Recent } from './recent.ts'

export const METHODS = [
  'decrypt',
  'deriveBits',
  'deriveKey',
  'digest',
  'encrypt',
  'exportKey',
  'generateKey',
  'importKey',
  'sign',
  'unwrapKey',
  'verify',
  'wrapKey',
] as const
export type Method = (typeof METHODS)[number]

/** Node also has experimental algorithms, whose cost has no bound. */
const STANDARD =
  /^(RSASSA-PKCS1-v1_5|RSA-(PSS|OAEP)|ECDSA|ECDH|(Ed|X)25519|AES-(CTR|CBC|GCM|KW)|HMAC|SHA-\d+|HKDF|PBKDF2)$/i
/** The arguments that name an algorithm, where that is not just the first. */
const ALGORITHMS_AT: Partial<Record<Method, number[]>> = {
  deriveKey: [0, 2],
  exportKey: [],
  importKey: [2],
  unwrapKey: [3, 4],
  wrapKey: [3],
}
/** Nothing can interrupt an operation, so one that would run far beyond the caller's time is refused. */
const LIMITS = { short: { rounds: 2_000_000, modulusBits: 4096 }, job: { rounds: 20_000_000, modulusBits: 8192 } }
const MAX_MADE_BITS = 2 ** 20
/** This holds a private RSA key of 16 384 bits. */
const MAX_PAIR_CHARS = 14_000

export const NEEDS_RANDOM = 'this call needs secret randomness, which a job gets only with --random'

export interface Conditions {
  isJob: boolean
  /** Every run must give the same results. */
  isRepeatable: boolean
}

export interface Algorithm {
  name?: string
  hash?: string | { name?: string }
  iterations?: number
  length?: number
  modulusLength?: number
}

const recent = new Recent<webcrypto.CryptoKey>()

/** @returns the text from which `keyOf` makes the key again, or undefined if the value is no key */
export function fieldsOf(value: object): string | undefined {
  if (!types.isCryptoKey(value)) return undefined
  const { type, extractable, usages, algorithm } = value
  const key = KeyObject.from(value)
  const bytes =
    type === 'secret' ? key.export() : key.export({ format: 'der', type: type === 'public' ? 'spki' : 'pkcs8' })
  const { publicExponent } = algorithm as webcrypto.RsaKeyAlgorithm
  const plain = { ...algorithm, ...(publicExponent && { publicExponent: [...publicExponent] }) }
  return JSON.stringify({ type, extractable, usages, algorithm: plain, material: bytes.toString('base64') })
}

export function keyOf(fields: string): webcrypto.CryptoKey {
  return recent.get(fields, () => {
    const { type, extractable, usages, algorithm, material } = JSON.parse(fields)
    const der = { key: Buffer.from(material, 'base64'), format: 'der' } as const
    if (type === 'secret') return createSecretKey(der.key).toCryptoKey(algorithm, extractable, usages)
    if (material.length > MAX_PAIR_CHARS) throw unsupported('a key may have at most 16 384 bits')
    const key =
      type === 'public' ? createPublicKey({ ...der, type: 'spki' }) : createPrivateKey({ ...der, type: 'pkcs8' })
    return key.toCryptoKey(algorithm, extractable, usages)
  })
}

const unsupported = (message: string): DOMException => new DOMException(message, 'NotSupportedError')
const nameOf = (algorithm: unknown): unknown =>
  typeof algorithm === 'object' ? (algorithm as Algorithm)?.name : algorithm

function checkCost(method: Method, args: unknown[], limits: (typeof LIMITS)['job']): void {
  const algorithms = (ALGORITHMS_AT[method] ?? [0]).map((at) => args[at] as Algorithm | undefined)
  for (const name of algorithms.map(nameOf))
    if (name !== undefined && !STANDARD.test(String(name))) throw unsupported(`the algorithm ${name} is not supported`)
  if (!/^(derive|generate)/.test(method)) return
  const [{ iterations = 0, modulusLength = 0, hash } = {}, made] = algorithms.map((one) => one ?? {})
  // Node reads the length of `deriveBits` modulo 2^32.
  const bits = method === 'deriveBits' ? Number(args[2]) >>> 0 : Number((made ?? algorithms[0])?.length ?? 512)
  const blocks = Math.ceil(bits / (/^SHA-1$/i.test(String(nameOf(hash))) ? 160 : 256))
  const refuse = (message: string): never => {
    throw new DOMException(message, 'OperationError')
  }
  if (bits > MAX_MADE_BITS) refuse(`at most ${MAX_MADE_BITS} bits can be made at once`)
  if (modulusLength > limits.modulusBits) refuse(`a new RSA key may have at most ${limits.modulusBits} bits`)
  if (iterations * blocks > limits.rounds)
    refuse(`PBKDF2 may use at most ${limits.rounds} iterations for all 256-bit blocks together`)
}

const perform = (method: Method, args: unknown[]): Promise<unknown> => Reflect.apply(subtle[method], subtle, args)

/** Whoever can compute the seed of RSA-OAEP can test guesses at the plain text. */
function needsSecret(method: Method, args: unknown[]): boolean {
  if (method !== 'encrypt' && method !== 'wrapKey') return method === 'generateKey'
  return /^RSA-OAEP$/i.test(String(nameOf(args[method === 'wrapKey' ? 3 : 0])))
}

export function cryptoCalls({ isJob, isRepeatable }: Conditions) {
  let sign: ((args: unknown[]) => Promise<unknown>) | undefined
  function requireRandom(): void {
    if (isRepeatable) throw new DOMException(NEEDS_RANDOM, 'NotAllowedError')
  }
  return {
    random(length: number): Buffer {
      requireRandom()
      return randomBytes(Math.min(length, MAX_MADE_BITS / 8))
    },
    async subtle(method: Method, ...args: unknown[]): Promise<unknown> {
      if (!METHODS.includes(method)) throw new TypeError(`there is no method ${method}`)
      checkCost(method, args, isJob ? LIMITS.job : LIMITS.short)
      if (needsSecret(method, args)) requireRandom()
      if (!isRepeatable || method !== 'sign') return perform(method, args)
      sign ??= (await import('./repeatable-signatures.ts')).createSigner()
      return sign(args)
    },
  }
}
