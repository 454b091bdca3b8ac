import { z } from 'zod'
import { bytes } from '../../../../protocols/shared/fields.ts'
import { definePeerRoute } from '../../../base/http/peer-route.ts'
import { id, MAX_PLAN_BYTES, postCodec } from './formats.ts'

export const offerPlan = definePeerRoute({
  name: 'learn/offer',
  from: 'full nodes',
  isRepeatable: true,
  maxBytes: MAX_PLAN_BYTES + 1024,
  summary: 'Keeps a plan that the caller’s cell proposes, at most 32 of each cell.',
  params: z.strictObject({ plan: bytes(1, MAX_PLAN_BYTES) }),
  answers: { document: z.null() },
})

export const readPost = definePeerRoute({
  name: 'learn/post',
  from: 'full nodes',
  isRepeatable: true,
  maxAnswerBytes: postCodec.maxBytes + 16,
  summary: 'Returns this node’s post of a round to a participant, or null if there is none within 3 s.',
  params: z.strictObject({ plan: id, round: z.int().min(0).max(10_001) }),
  answers: { document: bytes(1, postCodec.maxBytes).nullable() },
})
