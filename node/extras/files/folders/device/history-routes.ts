/** The routes that shorten a history have no action, so no token can call them. */
import { z } from 'zod'
import { defineRoute } from '../../../../base/http/route.ts'

const DAY_S = 86_400
const name = z.string().min(1).max(64).describe('The name or id of the folder')
const period = z
  .number()
  .min(DAY_S, 'is under a day')
  .max(30 * DAY_S, 'is over 30 days')

export const retention = z.object({
  keepSeconds: z.number().describe('How long earlier versions are kept'),
  thinAfterSeconds: z.number().describe('Keep only one version of each day beyond this age'),
})

export const keepFolder = defineRoute({
  method: 'PUT',
  path: '/api/v1/folders/{name}/retention',
  policy: 'admin',
  subject: [],
  summary: 'Sets how long the home cell keeps earlier versions. It must be called on a full node of that cell.',
  params: z.strictObject({
    name,
    keepSeconds: period.optional().describe('How long earlier versions are kept'),
    thinAfterSeconds: period.optional().describe('Keep only one version of each day beyond this age'),
  }),
  answers: { document: retention.extend({ name: z.string(), id: z.string() }) },
})

export const pruneFolder = defineRoute({
  method: 'POST',
  path: '/api/v1/folders/{name}/prune',
  policy: 'admin',
  subject: [],
  summary: 'Removes earlier versions from the home cell now. It must be called on a full node of that cell.',
  params: z.strictObject({
    name,
    keepSeconds: z
      .number()
      .min(1)
      .optional()
      .describe('Keep the versions of this period; the default keeps only the newest'),
  }),
  answers: {
    document: z.object({
      name: z.string(),
      id: z.string(),
      since: z.string().nullable().describe('The time at which the history now begins; null if no version was removed'),
      freedBytes: z.number().describe("What this node's store has freed"),
    }),
  },
})
