import { z } from 'zod'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { defineRoute } from '../../../base/http/route.ts'
import { isoTime, nothing } from '../../../base/http/shapes.ts'

export const MAX_FAULT_SECONDS = 600
const kind = z.enum(['delay', 'isolate', 'slow-disk', 'skew', 'mute'])
export type FaultKind = z.output<typeof kind>

const chaosRow = z
  .discriminatedUnion('state', [
    z.object({ state: z.literal('begun'), fault: z.string(), until: isoTime, notes: z.array(z.string()) }),
    z.object({ state: z.literal('lasting'), secondsLeft: z.number() }),
    z.object({ state: z.literal('ended'), seconds: z.number() }),
    z.object({
      state: z.literal('report'),
      recoverySeconds: z.number().nullable().describe('null if the node has not recovered within a minute'),
      alerts: z.array(z.string()).describe('The alerts that fired on this node meanwhile'),
    }),
  ])
  .meta({ id: 'ChaosRow' })
export type ChaosRow = z.output<typeof chaosRow>

export const injectFault = defineRoute({
  method: 'POST',
  path: '/api/v1/chaos/inject',
  policy: 'admin',
  summary: 'Injects a fault into this node and reports how it recovers. The fault ends if the caller goes away.',
  params: z.strictObject({
    kind,
    forSeconds: z.number().positive().max(MAX_FAULT_SECONDS).default(60),
    byMs: z.number().int().min(-50_000).max(50_000).exactOptional().describe('The size of a delay or a skew'),
    allowPause: z
      .boolean()
      .default(false)
      .describe(`As for ${kairos('stable --without')}`),
  }),
  subject: ['kind'],
  answers: { rows: chaosRow },
})

export const stopFault = defineRoute({
  method: 'POST',
  path: '/api/v1/chaos/stop',
  policy: 'admin',
  summary: 'Ends the fault that is under way.',
  params: nothing,
  answers: { document: z.object({ fault: z.string().nullable().describe('null if there was none') }) },
})
