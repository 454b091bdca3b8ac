import { z } from 'zod'
import type { Protocol } from '../shared/call.ts'
import { defineCodec } from '../shared/codec.ts'
import { bytes } from '../shared/fields.ts'
import { MAX_KEEP_S } from './limits.ts'
import { MAX_SERIES, MAX_SERIES_BYTES } from './series.ts'

export const MAX_BLOCK_BYTES = 1_048_576
/** One commit carries at most so many segments, with so many bytes in all. */
export const MAX_COMMIT_SEGMENTS = 8
export const MAX_COMMIT_BYTES = 1_572_864
/** A site with a larger backlog hands it in before it answers `open`. */
export const MAX_OPEN_READINGS = 262_144
const MAX_OPEN_SERIES_BYTES = 16 * MAX_OPEN_READINGS + MAX_SERIES * MAX_SERIES_BYTES
export const MAX_RECORDS = 16_384

const whole = z.int().min(0)
const signal = z.string().regex(/^[a-z0-9][a-z0-9._-]{0,63}$/)
const cid = z.string().regex(/^baf[ky]rei[a-z2-7]{52}$/)
const segment = z.strictObject({
  bytes: bytes(1, MAX_BLOCK_BYTES),
  isImported: z.boolean(),
  isRepeat: z.boolean(),
  /** The small segment of series that this one includes and replaces. */
  merges: cid.exactOptional(),
})

const request = z.discriminatedUnion('op', [
  z.strictObject({ op: z.literal('roots'), signal: signal.nullable() }),
  z.strictObject({ op: z.literal('block'), cid }),
  z.strictObject({ op: z.literal('head'), signal }),
  z.strictObject({
    op: z.literal('commit'),
    root: bytes(1, 262_144),
    segments: z.array(segment).max(MAX_COMMIT_SEGMENTS),
  }),
  z.strictObject({ op: z.literal('open'), signal, fromUs: whole, toUs: whole }),
  z.strictObject({ op: z.literal('hand-in'), signal }),
  z.strictObject({ op: z.literal('open-series'), signal, fromUs: whole, toUs: whole }),
  z.strictObject({ op: z.literal('lengthen'), signal, keepS: z.number().min(1).max(MAX_KEEP_S), fromUs: whole }),
  z.strictObject({ op: z.literal('erased'), signal, atMs: whole, readings: whole.max(2 ** 40) }),
])
export type ReadingsRequest = z.output<typeof request>
export type Op = ReadingsRequest['op']
export type RequestOf<Of extends Op> = Extract<ReadingsRequest, { op: Of }>

const answers = {
  roots: z.strictObject({ cids: z.array(cid).max(MAX_RECORDS), isStale: z.boolean() }),
  block: bytes(1, MAX_BLOCK_BYTES),
  head: z.strictObject({ root: cid.nullable(), nowMs: whole, usedBytes: whole, allowedBytes: whole.nullable() }),
  commit: z.null(),
  open: bytes(0, 16 * MAX_OPEN_READINGS),
  'hand-in': z.null(),
  erased: z.null(),
  'open-series': bytes(0, MAX_OPEN_SERIES_BYTES),
  lengthen: z.strictObject({ segments: whole, nextUs: whole.nullable() }),
}
export type Answers = { [Of in Op]: z.output<(typeof answers)[Of]> }

/** An answer is a map whose only key is the operation. */
export const answerCodec = defineCodec(
  'answer about readings',
  MAX_OPEN_SERIES_BYTES + 1024,
  z
    .strictObject(answers)
    .partial()
    .refine((answer) => Object.keys(answer).length === 1),
)

export const READINGS: Protocol<ReadingsRequest> = {
  id: '/kairos/readings/1.0.0',
  requests: defineCodec('request about readings', 2_097_152, request),
  brokenCode: 'E_READINGS_BROKEN',
}
