// Additively homomorphic ElGamal on ristretto255, with Schnorr and Chaum–Pedersen proofs (docs/internals/learning.md).
import { createHash, randomBytes } from 'node:crypto'
import { ristretto255 } from '@noble/curves/ed25519.js'
import { bytesToNumberLE } from '@noble/curves/utils.js'
import type { Decryption, Proof } from './formats.ts'
import { encode } from '../../../../protocols/shared/dag-cbor.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Slices } from '../learn/index.ts'

const { Point } = ristretto255
const { Fn, BASE, ZERO } = Point
type Element = typeof BASE
/** Totals are below the square of this. */
const STEPS = 4096

export interface Ciphertexts {
  a: Uint8Array[]
  b: Uint8Array[]
}

/** Claims that the prover knows one number x with image = x·base, for every pair. */
type Claim = readonly (readonly [base: Element, image: Element])[]

const invalid = (what: string) => new CodedError('E_TALLY_INVALID', `${what} is not valid`)
const randomScalar = (): bigint => 1n + (bytesToNumberLE(randomBytes(64)) % (Fn.ORDER - 1n))
const textOf = (point: Element): string => Buffer.from(point.toBytes()).toString('latin1')

function pointOf(bytes: Uint8Array): Element {
  try {
    return Point.fromBytes(bytes)
  } catch {
    throw invalid('a point')
  }
}

async function each<T, R>(items: readonly T[], slices: Slices, work: (item: T, at: number) => R): Promise<R[]> {
  const results: R[] = []
  for (const [at, item] of items.entries()) {
    results.push(work(item, at))
    if (slices.isDue()) await slices.rest()
  }
  return results
}

/** Hashes the context, and the base, image and commitment of every pair. */
async function challengeOf(
  context: unknown[],
  claims: readonly Claim[],
  commit: (base: Element, image: Element, claim: number) => Element,
  slices: Slices,
): Promise<bigint> {
  const hash = createHash('sha512').update(encode(['kairos/tally/proof/1', context]))
  const pairs = claims.flatMap((claim, at) => claim.map(([base, image]) => ({ base, image, at })))
  await each(pairs, slices, ({ base, image, at }) => {
    for (const point of [base, image, commit(base, image, at)]) hash.update(point.toBytes())
  })
  return Fn.create(bytesToNumberLE(hash.digest()))
}

async function prove(context: unknown[], claims: Claim[], secrets: bigint[], slices: Slices): Promise<Proof> {
  const nonces = secrets.map(randomScalar)
  const challenge = await challengeOf(context, claims, (base, _, at) => base.multiply(nonces[at]!), slices)
  const responses = secrets.map((secret, at) => Fn.toBytes(Fn.add(nonces[at]!, Fn.mul(challenge, secret))))
  return { challenge: Fn.toBytes(challenge), responses }
}

async function check(what: string, context: unknown[], claims: Claim[], proof: Proof, slices: Slices): Promise<void> {
  const [challenge, responses] = [bytesToNumberLE(proof.challenge), proof.responses.map(bytesToNumberLE)]
  if (responses.length !== claims.length || [challenge, ...responses].some((value) => value >= Fn.ORDER))
    throw invalid(what)
  const commit = (base: Element, image: Element, at: number) =>
    base.multiplyUnsafe(responses[at]!).subtract(image.multiplyUnsafe(challenge))
  if ((await challengeOf(context, claims, commit, slices)) !== challenge) throw invalid(what)
}

/** Binds a proof to one tally and one node, so that nobody can present it as their own. */
export interface Author {
  id: string
  signer: Uint8Array
}

export const newSecret = (): Uint8Array => Fn.toBytes(randomScalar())

export async function shareOf(secret: Uint8Array, { id, signer }: Author, slices: Slices) {
  const x = bytesToNumberLE(secret)
  const key = BASE.multiply(x)
  return { key: key.toBytes(), proof: await prove(['share', id, signer], [[[BASE, key]]], [x], slices) }
}

/** Without this proof, the last trustee could choose a key that cancels all others. */
export async function checkShare(share: { key: Uint8Array; proof: Proof }, { id, signer }: Author, slices: Slices) {
  const key = pointOf(share.key)
  if (key.equals(ZERO)) throw invalid('the key of a trustee')
  await check('the key of a trustee', ['share', id, signer], [[[BASE, key]]], share.proof, slices)
}

export async function encrypt(values: readonly number[], keys: Uint8Array[], { id, signer }: Author, slices: Slices) {
  const joint = keys.map(pointOf).reduce((sum, key) => sum.add(key))
  const secrets = values.map(randomScalar)
  const firsts = await each(secrets, slices, (secret) => BASE.multiply(secret))
  // The library's constant-time multiplication refuses zero.
  const b = await each(values, slices, (value, at) =>
    BASE.multiply(BigInt(value + 1))
      .subtract(BASE)
      .add(joint.multiply(secrets[at]!))
      .toBytes(),
  )
  const claims = firsts.map((first): Claim => [[BASE, first]])
  return {
    a: firsts.map((first) => first.toBytes()),
    b,
    proof: await prove(['add', id, signer, b], claims, secrets, slices),
  }
}

/** Without this proof, a contributor could submit a copy or the negative of somebody else's ciphertext. */
export async function checkCiphertexts(given: Ciphertexts & { proof: Proof }, { id, signer }: Author, slices: Slices) {
  await each(given.b, slices, pointOf)
  const claims = await each(given.a, slices, (first): Claim => [[BASE, pointOf(first)]])
  await check('the proof of a contribution', ['add', id, signer, given.b], claims, given.proof, slices)
}

export async function addCiphertexts(
  sum: Ciphertexts | null,
  { a, b }: Ciphertexts,
  slices: Slices,
): Promise<Ciphertexts> {
  if (sum === null) return { a, b }
  const add = (left: Uint8Array[], right: Uint8Array[]) =>
    each(left, slices, (one, at) => pointOf(one).add(pointOf(right[at]!)).toBytes())
  return { a: await add(sum.a, a), b: await add(sum.b, b) }
}

export async function decryptPart(
  secret: Uint8Array,
  sum: Ciphertexts,
  { id, signer }: Author,
  slices: Slices,
): Promise<Decryption> {
  const x = bytesToNumberLE(secret)
  const pairs = await each([BASE, ...sum.a.map(pointOf)], slices, (base) => [base, base.multiply(x)] as const)
  const parts = pairs.slice(1).map(([, image]) => image.toBytes())
  return { parts, proof: await prove(['decrypt', id, signer], [pairs], [x], slices) }
}

export async function checkPart(
  { parts, proof }: Decryption,
  sum: Ciphertexts,
  { id, signer, key }: Author & { key: Uint8Array },
  slices: Slices,
): Promise<void> {
  if (parts.length !== sum.a.length) throw invalid('the decryption')
  const pairs = await each(parts, slices, (part, at) => [pointOf(sum.a[at]!), pointOf(part)] as const)
  await check('the decryption', ['decrypt', id, signer], [[[BASE, pointOf(key)], ...pairs]], proof, slices)
}

/** Finds each total by baby steps and giant steps. A total of 2²⁴ or more is null. */
export async function totalsOf(
  sum: Ciphertexts,
  decryptions: Decryption[],
  slices: Slices,
): Promise<(number | null)[]> {
  const table = new Map<string, number>()
  let stride = ZERO
  const grow = async (size: number): Promise<void> => {
    for (; table.size < size; stride = stride.add(BASE)) {
      table.set(textOf(stride), table.size)
      if (slices.isDue()) await slices.rest()
    }
  }
  const search = async (point: Element, giantSteps: number): Promise<number | null> => {
    for (let step = 0; step < giantSteps; step++, point = point.subtract(stride)) {
      const found = table.get(textOf(point))
      if (found !== undefined) return step * table.size + found
      if (slices.isDue()) await slices.rest()
    }
    return null
  }
  const totals: (number | null)[] = []
  await grow(64)
  for (const [at, second] of sum.b.entries()) {
    const point = decryptions.reduce((rest, { parts }) => rest.subtract(pointOf(parts[at]!)), pointOf(second))
    // Most totals are small, and need only the small table.
    const small = await search(point, 64)
    if (small === null) await grow(STEPS)
    totals.push(small ?? (await search(point, STEPS)))
  }
  return totals
}
