import { z } from 'zod'
import { defineRoute } from '../../../../base/http/route.ts'

const change = z
  .object({
    path: z.string(),
    change: z
      .enum(['added', 'changed', 'deleted', 'moved', 'present'])
      .describe('"present" stands for a file in the oldest version that is kept'),
    movedTo: z.string().optional(),
    at: z.string().describe('When the home cell received the change'),
    writer: z
      .object({ peerId: z.string(), name: z.string().nullable() })
      .nullable()
      .describe('Null if the versions that would tell are no longer kept'),
    size: z.number(),
    version: z.string().describe('The version to restore. For a deleted or moved file, it is the last that had it'),
  })
  .meta({ id: 'FolderChange' })
export type FolderChange = z.output<typeof change>

const changes = z.object({
  name: z.string(),
  id: z.string(),
  changes: z.array(change),
  next: z.string().nullable().describe('The value of "at" that continues the search; null if it has reached the end'),
  isCut: z.boolean().describe('Whether one version had more changes than the list can hold'),
  unreadable: z.number().describe('Versions that could not be compared'),
  stale: z.literal(true).exactOptional().describe('Present if only this node’s store was read'),
})
export type FolderChanges = z.output<typeof changes>

export const listFolderChanges = defineRoute({
  method: 'GET',
  path: '/api/v1/folders/{name}/changes',
  policy: 'read',
  action: 'folder.read',
  resources: (params: { name: string }) => [params.name],
  summary: 'Who changed the files of a folder and when, newest first.',
  params: z.strictObject({
    name: z.string().min(1).max(64).describe('The name or id of the folder'),
    path: z.string().max(4096).optional().describe('A file or directory in the folder; the default is everything'),
    deleted: z.boolean().optional().describe('List only the files that are deleted'),
    at: z.string().max(128).optional().describe('Begin at this age or date, such as 3d'),
  }),
  answers: { document: changes },
})
