import { z } from 'zod'
import { defineRoute } from '../../../base/http/route.ts'
import { count, isoTime, nothing } from '../../../base/http/shapes.ts'
import { isDistinct, shortName } from '../learn/index.ts'
import { MAX_COUNTERS, MAX_TRUSTEES } from './formats.ts'

export const MAX_VALUE = 2 ** 24 - 1
const tally = z.string().min(1).max(130).describe('CELL/NAME, or NAME for a tally of this cell')

const tallyDocument = z
  .object({
    name: z.string().describe('CELL/NAME'),
    state: z.enum(['open', 'closing', 'closed']),
    counters: z.array(z.string()),
    trustees: z.array(z.string()),
    contributions: count,
    expires: isoTime,
    totals: z
      .array(count.nullable())
      .nullable()
      .describe('In the order of the counters; null for a total of 2²⁴ or more'),
  })
  .meta({ id: 'Tally' })
export type TallyDocument = z.output<typeof tallyDocument>

export const openTally = defineRoute({
  method: 'POST',
  path: '/api/v1/tally/open',
  policy: 'admin',
  summary: 'Opens a tally whose key is shared between this operator and other trustees.',
  params: z.strictObject({
    name: shortName.describe('Name of the tally'),
    counters: z
      .array(shortName)
      .min(1)
      .max(MAX_COUNTERS)
      .refine(isDistinct, 'names a counter twice')
      .describe('Names of the counters'),
    trustees: z
      .array(z.string().max(64))
      .min(1)
      .max(MAX_TRUSTEES - 1)
      .describe('The other operators, all of whom are needed to decrypt'),
    days: z.int().min(1).max(90).default(30).describe('Days until the tally is deleted; 30 by default'),
  }),
  answers: { document: tallyDocument },
})

export const addToTally = defineRoute({
  method: 'POST',
  path: '/api/v1/tally/add',
  policy: 'admin',
  action: 'tally.add',
  resources: (params) => [params.tally],
  summary: 'Encrypts this node’s one contribution and sends it to the trustees.',
  subject: ['tally'],
  params: z.strictObject({
    tally,
    values: z.record(z.string().max(64), z.int().min(0).max(MAX_VALUE)).describe('By counter; the others count as 0'),
    trustees: z
      .array(z.string().max(64))
      .max(MAX_TRUSTEES)
      .default([])
      .describe('Refuse unless these are among the trustees'),
  }),
  answers: {
    document: z.object({
      name: z.string(),
      trustees: z.array(z.string()),
      unreached: z.array(z.string()).describe('Trustees that did not get the contribution directly'),
    }),
  },
})

export const closeTally = defineRoute({
  method: 'POST',
  path: '/api/v1/tally/close',
  policy: 'admin',
  summary: 'Has the trustees decrypt the sum, on the node that opened the tally.',
  subject: ['tally'],
  params: z.strictObject({ tally }),
  answers: { document: tallyDocument },
})

export const listTallies = defineRoute({
  method: 'GET',
  path: '/api/v1/tally/ls',
  policy: 'read',
  summary: 'The tallies of which this node is a trustee.',
  params: nothing,
  answers: { document: z.object({ tallies: z.array(tallyDocument) }) },
})
