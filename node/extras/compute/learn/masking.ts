import { hkdfSync } from 'node:crypto'
import { x25519 } from '@noble/curves/ed25519.js'
import type { Plan } from './formats.ts'
import { sha256 } from '../../../../protocols/shared/sha256.ts'
import { noiseMultiplier } from './accountant.ts'
import { keyStream, Noise } from './noise.ts'
import type { Slices } from './slices.ts'

/** The clipping norm becomes this integer. */
export const UNIT = 2 ** 20
const CHUNK = 8192

export const publicKeyOf = (secret: Uint8Array): Uint8Array => x25519.getPublicKey(secret)

/** A key of low order would make the shared secret known to everybody. */
export function isUsableKey(key: Uint8Array): boolean {
  try {
    x25519.getSharedSecret(new Uint8Array(32).fill(1), key)
    return true
  } catch {
    return false
  }
}

/** The σ of one participant's noise. The shares of those who do not collude are enough on their own. */
export function sigmaOf({ settings: { epsilon, delta, rounds, colluding }, participants }: Plan): number {
  if (epsilon === 'none') return 0
  return Math.ceil((noiseMultiplier(epsilon, delta, rounds) * UNIT) / Math.sqrt(participants.length - colluding))
}

export const bytesOf = (array: ArrayBufferView): Uint8Array =>
  new Uint8Array(array.buffer, array.byteOffset, array.byteLength)

/** Adds little-endian 64-bit integers modulo 2⁶⁴. */
export async function addInto(total: BigInt64Array, bytes: Uint8Array, slices: Slices): Promise<void> {
  const values = new BigInt64Array(new Uint8Array(bytes).buffer)
  for (let from = 0; from < total.length; from += CHUNK) {
    const to = Math.min(total.length, from + CHUNK)
    for (let at = from; at < to; at++) total[at]! += values[at]!
    if (slices.isDue()) await slices.rest()
  }
}

export interface Masking {
  secret: Uint8Array
  /** The public keys of all participants, in the plan's order. */
  keys: readonly Uint8Array[]
  /** This participant's place among them. */
  own: number
  /** Names the plan, the round and the current model, so that no mask is used twice. */
  context: string
  sigma: number
}

/**
 * Adds noise and a mask for each other participant to a vector of whole numbers. The noise comes from the secret key, the
 * context and the vector, so a node whose disk was put back to an earlier state computes the same bytes again.
 */
export async function conceal(vector: Float64Array, masking: Masking, slices: Slices): Promise<Uint8Array> {
  const { secret, keys, own, context, sigma } = masking
  const derive = (key: Uint8Array, salt: Uint8Array, info: string): Uint8Array =>
    new Uint8Array(hkdfSync('sha256', key, salt, info, 32))
  const noise = new Noise(derive(secret, sha256(bytesOf(vector)), `kairos/learn/noise/1 ${context}`))
  const masked = new BigInt64Array(vector.length)
  for (let at = 0; at < vector.length; at++) {
    masked[at] = BigInt(vector[at]!) + (sigma === 0 ? 0n : BigInt(noise.gaussian(sigma)))
    if (at % 256 === 0 && slices.isDue()) await slices.rest()
  }
  for (const [other, key] of keys.entries()) {
    if (other === own) continue
    // Without the places of the pair, a participant could copy another's key, and two of this node's masks would cancel.
    const info = `kairos/learn/mask/1 ${context} ${Math.min(own, other)} ${Math.max(own, other)}`
    const stream = keyStream(derive(x25519.getSharedSecret(secret, key), new Uint8Array(), info))
    for (let from = 0; from < masked.length; from += CHUNK) {
      const part = masked.subarray(from, from + CHUNK)
      const mask = new BigInt64Array(new Uint8Array(stream.update(new Uint8Array(part.byteLength))).buffer)
      if (own < other) for (let at = 0; at < part.length; at++) part[at]! += mask[at]!
      else for (let at = 0; at < part.length; at++) part[at]! -= mask[at]!
      if (slices.isDue()) await slices.rest()
    }
  }
  return bytesOf(masked)
}
