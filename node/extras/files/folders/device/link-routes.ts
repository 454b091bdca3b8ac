/** A link lets anybody read a file, so no token can make or revoke one. */
import { z } from 'zod'
import { defineRoute } from '../../../../base/http/route.ts'
import { MAX_LINK_MS } from '../home/schemas.ts'

const name = z.string().min(1).max(64).describe('The name or id of the folder')
const named = z.object({ name: z.string(), id: z.string() })
const link = z
  .object({
    link: z.string().describe('The id of the link'),
    cid: z.string().describe('The CID in its address'),
    path: z.string().nullable().describe('The file, as it was called when the link was made'),
    size: z.number().nullable(),
    maker: z.string().describe('The peer id of the device that made the link'),
    makerName: z.string().nullable(),
    created: z.string(),
    expires: z.string(),
  })
  .meta({ id: 'FolderLink' })
export type LinkRow = z.output<typeof link>

export const listFolderLinks = defineRoute({
  method: 'GET',
  path: '/api/v1/folders/{name}/links',
  policy: 'read',
  action: 'folder.read',
  resources: (params: { name: string }) => [params.name],
  summary: 'The links to files of a folder that still work, without their keys.',
  params: z.strictObject({ name }),
  answers: { document: named.extend({ links: z.array(link) }) },
})

export const addFolderLink = defineRoute({
  method: 'POST',
  path: '/api/v1/folders/{name}/links',
  policy: 'admin',
  subject: [],
  summary: 'Makes a link with which anybody can download the present version of one file.',
  params: z.strictObject({
    name,
    path: z.string().min(1).max(4096).describe('A file in the folder'),
    expiresInSeconds: z
      .number()
      .min(1, 'is under a second')
      .max(MAX_LINK_MS / 1000, 'is over 90 days')
      .default(7 * 86_400)
      .describe('How long the link works'),
  }),
  answers: {
    document: named.extend({ ...link.shape, url: z.string().describe('It holds the key, and is stored nowhere') }),
  },
})

export const revokeFolderLink = defineRoute({
  method: 'DELETE',
  path: '/api/v1/folders/{name}/links/{link}',
  policy: 'admin',
  subject: [],
  summary: 'Revokes a link. Copies that were downloaded stay.',
  params: z.strictObject({ name, link: z.string().min(1).max(128).describe('The id or the CID of the link') }),
  answers: { document: named.extend(link.shape) },
})
