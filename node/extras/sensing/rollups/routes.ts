import { z } from 'zod'
import { defineRoute } from '../../../base/http/route.ts'
import { complex, count, isoTime, lineOfText } from '../../../base/http/shapes.ts'

const time = z.number().int().min(0).max(8.64e15)

export const listRollups = defineRoute({
  method: 'GET',
  path: '/api/v1/rollups',
  policy: 'read',
  action: 'coherence.read',
  summary: 'Lists summaries of past coherence or of a signal, oldest first. A time without readings has no row.',
  params: z.strictObject({
    of: z.enum(['node', 'mesh']).default('node'),
    signal: lineOfText(64).exactOptional().describe('One of this node’s signals, instead of coherence'),
    step: z.enum(['minute', 'hour']).default('hour'),
    from: time.default(0).describe('Unix milliseconds'),
    to: time.exactOptional().describe('Unix milliseconds'),
  }),
  answers: {
    rows: z
      .object({ from: isoTime, count, min: z.number(), mean: z.number(), max: z.number(), t: complex })
      .describe('The least, mean and greatest |T|² or value of the signal, and the mean phasor')
      .meta({ id: 'Rollup' }),
  },
})
