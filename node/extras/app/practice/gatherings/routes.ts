import { z } from 'zod'
import { defineRoute } from '../../../../base/http/route.ts'
import { isoTime, nothing } from '../../../../base/http/shapes.ts'

export const MAX_GATHERINGS = 16
const seconds = z.number().min(1).max(86_400, 'a gathering lasts at most a day')

export const announced = z.object({
  id: z.string().regex(/^[0-9a-f]{8}$/),
  glyph: z.string().max(200).describe('The name of the glyph'),
  cid: z.string().regex(/^\w{1,128}$/),
  at: isoTime.describe('Its start, in mesh time'),
  seconds,
  isPrivate: z.boolean().exactOptional().describe('Its glyph is private, so only this cell sees it'),
})
export type Announced = z.output<typeof announced>

const gathering = announced
  .extend({ node: z.string().describe('The node that announces it') })
  .meta({ id: 'Gathering' })
export type Gathering = z.output<typeof gathering>

export const listGatherings = defineRoute({
  method: 'GET',
  path: '/api/v1/gatherings',
  policy: 'read',
  action: 'practice.read',
  summary: 'Lists the gatherings of the mesh that have not ended, the earliest first.',
  params: nothing,
  answers: { document: z.object({ gatherings: z.array(gathering) }) },
})

const changing = {
  method: 'POST',
  policy: 'admin',
  action: 'practice.write',
  answers: { document: gathering },
} as const

export const addGathering = defineRoute({
  ...changing,
  path: '/api/v1/gatherings/add',
  subject: ['glyph'],
  summary: 'Announces a gathering to the mesh. Who takes part is not stored.',
  params: z.strictObject({
    glyph: z.string().min(1).max(4096).describe('The CID or the path of the glyph'),
    at: z.int().min(0).max(Date.UTC(9999, 0)).describe('Its start in mesh time, as Unix milliseconds'),
    seconds,
    share: z
      .boolean()
      .exactOptional()
      .describe('Share a private glyph with the mesh, so that the other operators can read it'),
  }),
})

export const cancelGathering = defineRoute({
  ...changing,
  path: '/api/v1/gatherings/cancel',
  subject: ['id'],
  summary: 'Withdraws a gathering that this node has announced.',
  params: z.strictObject({ id: z.string().max(64).describe('The id of the gathering') }),
})
