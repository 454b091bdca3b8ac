import { z } from 'zod'
import { pinCidSchema } from '../../../consensus/cell-state/index.ts'
import { defineRoute } from '../../base/http/route.ts'
import { shareParam } from '../../mesh/shares/index.ts'

export const sharePin = defineRoute({
  method: 'POST',
  path: '/api/v1/shared-pins',
  policy: 'admin',
  action: 'share.write',
  peers: { from: 'cell', isRepeatable: true },
  subject: ['cid'],
  summary: 'Sets which other cells may read a pin.',
  params: z.strictObject({
    cid: pinCidSchema,
    share: shareParam.unwrap(),
    confirm: z.boolean().default(false).describe('Share it although no member has built it; for the owner only'),
    checkLinks: z.boolean().exactOptional().describe('Refuse it if it links into a private pin, despite `confirm`'),
  }),
  answers: { document: z.object({ audience: z.array(z.string()) }) },
})
