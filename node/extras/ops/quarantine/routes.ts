import { z } from 'zod'
import { defineRoute } from '../../../base/http/route.ts'
import { peer } from '../../../base/http/shapes.ts'

export const releaseMember = defineRoute({
  method: 'POST',
  path: '/api/v1/quarantine/release',
  policy: 'admin',
  summary: 'Ends the quarantine of a member, and forgets its flaps.',
  params: z.strictObject({ peer }),
  answers: { document: z.object({ peerId: z.string(), name: z.string(), wasQuarantined: z.boolean() }) },
})
