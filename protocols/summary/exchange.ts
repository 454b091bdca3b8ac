import { z } from 'zod'
import type { Protocol } from '../shared/call.ts'
import { defineCodec } from '../shared/codec.ts'
import { bytes } from '../shared/fields.ts'

const request = z.strictObject({ epoch: z.int().min(1), root: bytes(32, 32), author: bytes(32, 32) })
/** Asks for the proof that an author's report is in the summary with this Merkle root. */
export type InclusionRequest = z.infer<typeof request>

export const INCLUSION: Protocol<InclusionRequest> = {
  id: '/kairos/inclusion/1.0.0',
  requests: defineCodec('inclusion request', 128, request),
  brokenCode: 'E_STREAM_CLOSED',
}
