import { z } from 'zod'
import { defineCodec } from '../shared/codec.ts'
import { MAX_DIAL_BACK_PORTS, MAX_REACH_BYTES, NONCE_BYTES } from './constants.ts'

const request = z.strictObject({
  nonce: z.instanceof(Uint8Array).refine((bytes) => bytes.byteLength === NONCE_BYTES),
  ports: z.array(z.int().min(1).max(65_535)).min(1).max(MAX_DIAL_BACK_PORTS),
})

const answer = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('dialling'), host: z.string().min(1).max(45) }),
  z.strictObject({ type: z.literal('declined') }),
])

export interface DialBackRequest {
  nonce: Uint8Array
  ports: number[]
}
export type DialBackAnswer = z.infer<typeof answer>

export const requestCodec = defineCodec<DialBackRequest>('reach request', MAX_REACH_BYTES, request)
export const answerCodec = defineCodec<DialBackAnswer>('reach answer', MAX_REACH_BYTES, answer)
export const reachCodecs = [requestCodec, answerCodec]
