import { z } from 'zod'
import { defineCodec } from '../shared/codec.ts'
import { bytes } from '../shared/fields.ts'
import { cellName, isDistinct, shortName } from './plan.ts'

export const MAX_COUNTERS = 64
export const MAX_TRUSTEES = 16
export const MAX_CONTRIBUTIONS = 1024

const point = bytes(32)
const points = z.array(point).min(1).max(MAX_COUNTERS)
const proof = z.strictObject({ challenge: bytes(32), responses: points })
export type Proof = z.output<typeof proof>
const signed = { signer: bytes(32), signature: bytes(64) }

const draft = z.strictObject({
  mesh: z.string().max(128),
  name: shortName,
  nonce: bytes(16),
  counters: z.array(shortName).min(1).max(MAX_COUNTERS).refine(isDistinct),
  /** The first is the cell that opened the tally. */
  trustees: z.array(cellName).min(2).max(MAX_TRUSTEES).refine(isDistinct),
  expiresMs: z.int().min(0).max(8e15),
})
export type Draft = z.output<typeof draft>

const share = z.strictObject({ key: point, proof, ...signed })
export type Share = z.output<typeof share>
export const shareCodec = defineCodec('tally share', 4096, share)

const tally = z.strictObject({ draft, shares: z.array(share).min(2).max(MAX_TRUSTEES) })
export type Tally = z.output<typeof tally>
export const tallyCodec = defineCodec('tally', 16_384, tally)

/** For each counter, `a` is r·G and `b` is value·G + r·K, where K is the joint key. */
const contribution = z.strictObject({ a: points, b: points, proof, ...signed })
export type Contribution = z.output<typeof contribution>

const decryption = z.strictObject({ parts: points, proof })
export type Decryption = z.output<typeof decryption>
export const decryptionCodec = defineCodec('tally decryption', 4096, decryption)

const holdings = z.strictObject({ signers: z.array(bytes(32)).max(MAX_CONTRIBUTIONS), direct: z.int().min(0) })
export const holdingsCodec = defineCodec('tally holdings', 40_000, holdings)

const id = z.string().regex(/^[a-z2-7]{59}$/)
const request = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('share'), draft }),
  z.strictObject({ type: z.literal('seal'), tally }),
  z.strictObject({ type: z.literal('find'), name: shortName }),
  z.strictObject({ type: z.literal('add'), id, contribution, receipt: bytes(64).nullable() }),
  z.strictObject({ type: z.literal('holdings'), id }),
  z.strictObject({ type: z.literal('decrypt'), id, sum: bytes(32) }),
])
export type TallyRequest = z.output<typeof request>
export const TALLY = {
  id: '/kairos/tally/1.0.0',
  brokenCode: 'E_LEARN_BROKEN',
  requests: defineCodec('tally request', 20_000, request),
}
