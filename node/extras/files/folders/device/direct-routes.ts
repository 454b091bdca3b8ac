import { z } from 'zod'
import { defineRoute } from '../../../../base/http/route.ts'

const device = z.object({
  peerId: z.string(),
  name: z.string(),
  state: z.enum(['level', 'different', 'absent']),
  reason: z.string().optional(),
  differences: z.number().optional().describe('The changed paths at which it differs from this device'),
  waiting: z.number().optional().describe('How many of its changes wait for the home cell'),
})

export const directStatus = z.object({
  obstacle: z.string().optional().describe('Why this device hands no files over now'),
  devices: z.array(device).describe('The other writers, while the home cell is away'),
  uncommitted: z.number().describe('The paths whose change no stored version has'),
  waiting: z.array(z.object({ path: z.string(), reason: z.string() })).describe('The changes that have not passed'),
})

export const setFolderDirectSync = defineRoute({
  method: 'PUT',
  path: '/api/v1/folders/{name}/direct',
  policy: 'admin',
  subject: [],
  summary: 'Allows or forbids that the writers of a folder hand files to each other while its home cell is away.',
  params: z.strictObject({
    name: z.string().min(1).max(64).describe('The name or id of the folder'),
    state: z.enum(['on', 'off']).describe('Whether writers sync without the home cell'),
  }),
  answers: { document: z.object({ name: z.string(), id: z.string(), direct: z.boolean() }) },
})
