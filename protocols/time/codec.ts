import { z } from 'zod'
import { defineCodec } from '../shared/codec.ts'
import { bytes } from '../shared/fields.ts'
import { MAX_FRAME_BYTES, MAX_RATE } from './constants.ts'

/** The limit keeps all arithmetic finite, and every sum of a few such values a valid date. */
const ms = z.number().min(0).max(1e14)
const msOrNull = ms.nullable()
const id = z.int().min(0)

const clockState = z.strictObject({
  at: ms,
  time: ms,
  rate: z.number().min(-MAX_RATE).max(MAX_RATE),
  leewayMs: msOrNull,
  boundMs: msOrNull,
  host: ms,
  hostErrorMs: msOrNull,
  utcBoundMs: msOrNull,
})
const datagramAccess = z.strictObject({ port: z.int().min(1).max(65_535), id: bytes(8), key: bytes(32) })
export const signedTime = z.strictObject({
  earliest: id.max(1e14),
  latest: id.max(1e14),
  isUtc: z.boolean(),
  signature: bytes(64),
})

const question = z.discriminatedUnion('type', [
  z.strictObject({ type: z.enum(['ping', 'state']), id }),
  z.strictObject({ type: z.literal('stamp'), id, sha256: bytes(32) }),
])
const answer = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('ping'), id, received: ms, sent: ms }),
  z.strictObject({ type: z.literal('state'), id, state: clockState, udp: datagramAccess.nullable() }),
  z.strictObject({ type: z.literal('stamp'), id, signed: signedTime.nullable() }),
])

/** What a node says about its clocks. spec.md explains the fields. */
export type ClockState = z.output<typeof clockState>
export type DatagramAccess = z.output<typeof datagramAccess>
export type SignedTime = z.output<typeof signedTime>
export type Question = z.output<typeof question>
export type Answer = z.output<typeof answer>

/** Four readings of monotonic clocks: the requester's `asked` and `answered`, and the peer's `received` and `sent`. */
export interface Exchange {
  asked: number
  received: number
  sent: number
  answered: number
}

export const questionCodec = defineCodec<Question>('time question', MAX_FRAME_BYTES, question)
export const answerCodec = defineCodec<Answer>('time answer', MAX_FRAME_BYTES, answer)
export const timeCodecs = [questionCodec, answerCodec]
