import { z } from 'zod'
import { bytes } from '../../../protocols/shared/fields.ts'
import { definePeerRoute } from '../../base/http/peer-route.ts'

export const MAX_KEYS = 64
export const MAX_OFFERS = 16_384

export const findMemory = definePeerRoute({
  name: 'memory/find',
  from: 'mesh',
  isRepeatable: true,
  waitMs: 60_000,
  maxBytes: 4096,
  maxAnswerBytes: 1_048_576,
  summary: 'Lists the hosted memory of a recovery key, and lets the node that has proved the key fetch it.',
  params: z.strictObject({ proofs: z.array(bytes(32)).min(1).max(MAX_KEYS) }),
  answers: { document: z.array(z.string().regex(/^bafyrei[a-z2-7]{52}$/)).max(MAX_OFFERS) },
})
