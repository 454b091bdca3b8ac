import { z } from 'zod'
import { defineCodec } from '../shared/codec.ts'
import { bytes } from '../shared/fields.ts'

export const MAX_FOLLOWED = 64
export const MAX_ACCEPTED = 16
const MAX_STATUS_BYTES = 16_384
/** A mesh state and the signatures of 64 validators. */
const MAX_RECOVERY_BYTES = 663_568

/**
 * The limit leaves the chain room to continue. It is above 2⁴⁸, the height to which a dishonest peer could move the log
 * of an earlier release.
 */
const height = z
  .int()
  .min(0)
  .max(2 ** 52)
const time = z.int().min(0).max(8.64e15)
const [key, cid] = [bytes(32), bytes(36)]
const cells = z
  .array(z.string().regex(/^[a-z0-9][a-z0-9-]{0,31}$/))
  .max(64)
  .readonly()

export const requestSchema = z.strictObject({
  without: cells,
  accept: z.array(key).max(MAX_ACCEPTED).readonly(),
  at: height,
  issued: time,
  isWithdrawn: z.boolean(),
  futureTime: time.optional(),
})

export const stoppedSchema = z.strictObject({
  without: cells,
  floor: height,
  time,
  precommitted: z.array(cid).max(4).readonly(),
})

const pledge = stoppedSchema.extend({
  height,
  head: cid,
  rewinds: z.literal(true).optional(),
  entry: z.strictObject({
    generation: z.int().min(0),
    members: z.array(key).max(64).readonly(),
    validators: z.array(key).max(16).readonly(),
  }),
  signed: z.strictObject({ height, value: cid, signature: bytes(64) }).nullable(),
})

const standing = z.strictObject({
  request: requestSchema.nullable(),
  pledge: pledge.nullable(),
  followed: z
    .array(z.strictObject({ height, after: height, value: cid }))
    .max(MAX_FOLLOWED)
    .readonly(),
})

export type WireStatus = z.infer<typeof standing>

const tell = z.strictObject({ type: z.literal('standing'), standing })

export const requestCodec = defineCodec(
  'recovery request',
  MAX_STATUS_BYTES,
  z.discriminatedUnion('type', [tell, z.strictObject({ type: z.literal('get'), height })]),
)
export const statusAnswerCodec = defineCodec('recovery standing', MAX_STATUS_BYTES, tell)
export const recoveryCodec = defineCodec(
  'recovery answer',
  MAX_RECOVERY_BYTES + 64,
  z.strictObject({ type: z.literal('recovery'), bytes: bytes(1, MAX_RECOVERY_BYTES).nullable() }),
)

export const recoveryCodecs = [requestCodec, statusAnswerCodec, recoveryCodec] as const
