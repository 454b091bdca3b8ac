import { z } from 'zod'
import { defineRoute } from '../http/route.ts'
import { isoTime, nothing } from '../http/shapes.ts'

const clockDocument = z
  .object({
    system: isoTime.describe('What the clock of the machine shows'),
    trusted: isoTime.describe('The time that the node uses'),
    jumpMs: z.number().describe('How far the clock has jumped ahead without confirmation; 0 while it is trusted'),
    cell: isoTime.nullable().describe('The latest time that the cell has recorded'),
    chain: isoTime.nullable().describe('The time of the latest epoch'),
    done: z.array(z.string()).describe('What this call changed'),
  })
  .meta({ id: 'ClockDocument' })
export type ClockDocument = z.output<typeof clockDocument>

export const showClock = defineRoute({
  method: 'GET',
  path: '/api/v1/clock',
  policy: 'read',
  summary: 'Whether the node trusts the clock of its machine.',
  params: nothing,
  answers: { document: clockDocument },
})

export const trustClock = defineRoute({
  method: 'POST',
  path: '/api/v1/clock/trust',
  policy: 'admin',
  summary: 'Confirms that the clock of the machine is right after a large jump ahead.',
  params: nothing,
  answers: { document: clockDocument },
})

export const resetClock = defineRoute({
  method: 'POST',
  path: '/api/v1/clock/reset',
  policy: 'admin',
  summary: 'Removes future times, recorded by a wrong clock, from the cell, the chain and the journal.',
  params: nothing,
  answers: { document: clockDocument },
})
