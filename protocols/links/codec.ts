import { z } from 'zod'
import { defineCodec } from '../shared/codec.ts'

/** The most members that a cell can have. */
export const MAX_LINKS = 64

const peerId = z.string().min(1).max(128)
const link = z.strictObject({ peerId, via: peerId.exactOptional() })

/** A working connection to a member; `via` is the relay that it runs through. */
export type MemberLink = z.infer<typeof link>

export const questionCodec = defineCodec<{ type: 'links' }>(
  'links question',
  64,
  z.strictObject({ type: z.literal('links') }),
)
export const answerCodec = defineCodec<{ links: MemberLink[] }>(
  'links answer',
  20_480,
  z.strictObject({ links: z.array(link).max(MAX_LINKS) }),
)

export const linksCodecs = [questionCodec, answerCodec] as const
