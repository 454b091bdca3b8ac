import { z } from 'zod'
import { MAX_VALIDATORS } from '../../../consensus/chain/limits.ts'
import { bytes } from '../../../protocols/shared/fields.ts'
import { definePeerRoute } from '../../base/http/peer-route.ts'

export const askHalt = definePeerRoute({
  name: 'chain/halt',
  from: 'mesh',
  need: 'everybody',
  isRepeatable: true,
  summary:
    'Tells whether the chain has halted, and which validators are missing. It returns null if the node cannot know.',
  params: z.strictObject({}),
  maxAnswerBytes: 65_536,
  answers: {
    document: z
      .strictObject({
        isHalted: z.boolean(),
        height: z.int().min(0),
        absent: z.array(bytes(32)).max(MAX_VALIDATORS),
        silenceMs: z.int().min(0),
      })
      .nullable(),
  },
})
