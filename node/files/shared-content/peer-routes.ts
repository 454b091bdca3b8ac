import { CID } from 'multiformats/cid'
import { z } from 'zod'
import { definePeerRoute } from '../../base/http/peer-route.ts'

export const MAX_ASKED_BLOCKS = 128

export const listGuards = definePeerRoute({
  name: 'shared-content/guards',
  from: 'cell',
  need: ['content.read'],
  isRepeatable: true,
  summary: 'Tells a light node which features keep some blocks, so that it can hold its own readers to their rights.',
  params: z.strictObject({ blocks: z.array(z.custom<CID>((one) => CID.asCID(one) !== null)).max(MAX_ASKED_BLOCKS) }),
  answers: { document: z.array(z.array(z.string())) },
})
