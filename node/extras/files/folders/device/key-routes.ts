import { z } from 'zod'
import { defineRoute } from '../../../../base/http/route.ts'

const name = z.string().min(1).max(64).describe('The name or id of the folder')
const key = z
  .object({
    key: z.string().describe('The id of the key; "first" for the one that was made with the folder'),
    issuer: z.string().nullable().describe('The peer id of the owner that issued a further key'),
    issuerName: z.string().nullable(),
    issued: z.string().nullable(),
  })
  .meta({ id: 'FolderKey' })
export type KeyRow = z.output<typeof key>
const named = z.object({ name: z.string(), id: z.string() })
const warnings = z.array(z.string())

export const listFolderKeys = defineRoute({
  method: 'GET',
  path: '/api/v1/folders/{name}/keys',
  policy: 'read',
  action: 'folder.read',
  resources: (params: { name: string }) => [params.name],
  summary: 'The recovery keys of a folder, without their secrets.',
  params: z.strictObject({ name }),
  answers: { document: named.extend({ keys: z.array(key) }) },
})

export const addFolderKey = defineRoute({
  method: 'POST',
  path: '/api/v1/folders/{name}/keys',
  policy: 'admin',
  subject: [],
  summary: 'Issues a further recovery key, which is stored nowhere.',
  params: z.strictObject({ name }),
  answers: {
    document: named.extend({ key: z.string(), recoveryKey: z.string(), warnings }),
  },
})

export const revokeFolderKey = defineRoute({
  method: 'DELETE',
  path: '/api/v1/folders/{name}/keys/{key}',
  policy: 'admin',
  subject: [],
  summary: 'Revokes a further recovery key, so that it cannot decrypt later changes.',
  params: z.strictObject({ name, key: z.string().min(1).max(64).describe('The id of the key') }),
  answers: { document: named.extend({ key: z.string(), warnings }) },
})
