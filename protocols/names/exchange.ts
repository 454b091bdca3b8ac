import { z } from 'zod'
import type { Protocol } from '../shared/call.ts'
import { defineCodec } from '../shared/codec.ts'

const request = z.strictObject({
  name: z.string().max(256),
  /** Null removes the name. */
  cid: z.string().max(256).nullable(),
  was: z.string().max(512).exactOptional(),
})
export type NameChange = z.infer<typeof request>

export const NAMES: Protocol<NameChange> = {
  id: '/kairos/names/1.0.0',
  requests: defineCodec('name change', 4096, request),
  brokenCode: 'E_OUTCOME_UNKNOWN',
}
