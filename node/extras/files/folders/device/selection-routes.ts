import { z } from 'zod'
import { defineRoute } from '../../../../base/http/route.ts'

export const only = z.array(z.string().min(1).max(1024)).max(64)

export const selectInFolder = defineRoute({
  method: 'PUT',
  path: '/api/v1/folders/{name}/only',
  policy: 'admin',
  subject: [],
  summary: 'Replaces the paths of a folder that this device holds. Other devices lose nothing.',
  params: z.strictObject({
    name: z.string().min(1).max(64).describe('The name or id of the folder'),
    only: only.describe('Files and directories in the folder; none stands for everything'),
  }),
  answers: { document: z.object({ name: z.string(), id: z.string(), only: z.array(z.string()) }) },
})
