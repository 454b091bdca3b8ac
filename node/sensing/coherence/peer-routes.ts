import { z } from 'zod'
import { definePeerRoute } from '../../base/http/peer-route.ts'

export const leaveSites = definePeerRoute({
  name: 'coherence/leave',
  from: 'cell',
  need: 'everybody',
  isRepeatable: true,
  summary: 'Takes the caller off its cell’s list of signal sites.',
  params: z.strictObject({}),
  answers: { document: z.object({ isGone: z.boolean() }) },
})
