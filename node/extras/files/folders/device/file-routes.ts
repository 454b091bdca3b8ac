/** Like reading a file, changing one is left to the node's owner. */
import { z } from 'zod'
import { BYTES_TYPE, defineRoute } from '../../../../base/http/route.ts'

const name = z.string().min(1).max(64).describe('The name or id of the folder')
const path = z.string().min(1).max(4096)
export const seen = z
  .array(z.string().max(128))
  .max(2)
  .optional()
  .describe('Refuse unless the files still have these stamps, which their listings gave')

export const addFolderFile = defineRoute({
  method: 'POST',
  path: '/api/v1/folders/{name}/content',
  policy: 'admin',
  subject: [],
  summary: 'Writes a new file into a folder on this device. It replaces no file: a name that is taken gets a number.',
  params: z.strictObject({ name, path: path.describe('A path in the folder; with a final slash, an empty directory') }),
  accepts: [BYTES_TYPE],
  answers: {
    document: z.object({
      path: z.string().describe('Where the file is now'),
      isIgnored: z
        .literal(true)
        .exactOptional()
        .describe('Present if the folder leaves this path out, and never syncs it'),
    }),
  },
})

export const removeFolderFile = defineRoute({
  method: 'POST',
  path: '/api/v1/folders/{name}/trash',
  policy: 'admin',
  subject: [],
  summary:
    'Moves a file or a directory of a folder into the trash of this device, so that the other devices delete it too.',
  params: z.strictObject({ name, path: path.describe('A path in the folder'), seen }),
  answers: { document: z.object({ path: z.string() }) },
})
