import { z } from 'zod'
import { bytes } from '../../../../protocols/shared/fields.ts'
import { cellName, isDistinct, shortName } from '../learn/index.ts'

export const MAX_COUNTERS = 64
export const MAX_TRUSTEES = 16
export const MAX_CONTRIBUTIONS = 1024

const point = bytes(32)
const points = z.array(point).min(1).max(MAX_COUNTERS)
const proof = z.strictObject({ challenge: bytes(32), responses: points })
export type Proof = z.output<typeof proof>
const signed = { signer: bytes(32), signature: bytes(64) }

export const draft = z.strictObject({
  mesh: z.string().max(128),
  name: shortName,
  nonce: bytes(16),
  counters: z.array(shortName).min(1).max(MAX_COUNTERS).refine(isDistinct),
  /** The first is the cell that opened the tally. */
  trustees: z.array(cellName).min(2).max(MAX_TRUSTEES).refine(isDistinct),
  expiresMs: z.int().min(0).max(8e15),
})
export type Draft = z.output<typeof draft>

export const share = z.strictObject({ key: point, proof, ...signed })
export type Share = z.output<typeof share>

export const tally = z.strictObject({ draft, shares: z.array(share).min(2).max(MAX_TRUSTEES) })
export type Tally = z.output<typeof tally>

/** For each counter, `a` is r·G and `b` is value·G + r·K, where K is the joint key. */
export const contribution = z.strictObject({ a: points, b: points, proof, ...signed })
export type Contribution = z.output<typeof contribution>

export const decryption = z.strictObject({ parts: points, proof })
export type Decryption = z.output<typeof decryption>
