// The messages by which a node has a holder hash its blocks (spec.md).
import { z } from 'zod'
import type { Protocol } from '../shared/call.ts'
import { defineCodec } from '../shared/codec.ts'
import { bytes } from '../shared/fields.ts'

/** At most 64 MiB, which a slow disk reads long before the requester gives up. */
export const MAX_CHECKED_BLOCKS = 32

const request = z.union([
  z.strictObject({ blocks: z.array(bytes(3, 80)).min(1).max(MAX_CHECKED_BLOCKS) }),
  z.strictObject({ drained: z.string().min(1).max(256) }),
])
const blockState = z.enum(['pinned', 'unpinned', 'missing'])
const answer = z.strictObject({ blocks: z.array(blockState).max(MAX_CHECKED_BLOCKS), sleeps: z.boolean() })

export type CopiesRequest = z.infer<typeof request>
export type BlockState = z.infer<typeof blockState>
export type CopiesAnswer = z.infer<typeof answer>

export const COPIES: Protocol<CopiesRequest> = {
  id: '/kairos/copies/1.0.0',
  requests: defineCodec('copies request', 4096, request),
  brokenCode: 'E_PINS_PROTOCOL',
}
export const drainedAnswerCodec = defineCodec('copies answer of a drained member', 256, z.boolean())
export const copiesAnswerCodec = defineCodec('copies answer', 1024, answer)
