import { z } from 'zod'
import { addRow, MAX_BASES } from '../../content/index.ts'
import { ALL_RESOURCES } from '../../../base/http/rights.ts'
import { defineRoute } from '../../../base/http/route.ts'
import { ADD } from '../endpoints.ts'
import { markRights } from '../marks/mark-rights.ts'
import { addPinParams, addPinRow, replicationOrder } from '../schemas.ts'

export const WITHOUT_PIN =
  'to add content without pinning it, give --no-pin (`pin: false` in the API); garbage collection may then remove it'

/** The rows of the added files are followed by a row for each pin that must wait, and with `pin: true` for every pin. */
export const addContent = defineRoute({
  ...ADD,
  policy: 'admin',
  action: 'content.add',
  takesNoPrefix: true,
  resources: (params) => [
    ALL_RESOURCES,
    ...(params.pin !== false ? [{ action: 'pin.write', resource: ALL_RESOURCES, hint: WITHOUT_PIN }] : []),
    ...markRights(params),
    ...(params.with ? ['pin.host', 'share.write'].map((action) => ({ action, resource: ALL_RESOURCES })) : []),
    ...(params.sharedName ? [{ action: 'name.set', resource: params.sharedName }] : []),
  ],
  summary:
    'Adds one file (its bytes as application/octet-stream), a tree (application/x-tar, or Kubo’s parts as ' +
    'multipart/mixed), or the blocks of a CAR archive (application/vnd.ipld.car), and pins it unless `pin` is false. ' +
    'On the Unix socket, the owner can name a file instead of sending it (application/vnd.kairos.path+json).',
  params: z
    .strictObject({
      name: z.string().min(1).max(255).default('file').describe('Name of the one file'),
      wrap: z.boolean().default(false).describe('Wrap in a directory'),
      cidVersion: z
        .number()
        .int()
        .min(0)
        .max(1)
        .exactOptional()
        .describe('With this or the next four, CIDs are those of `ipfs add`'),
      rawLeaves: z.boolean().exactOptional(),
      chunker: z.string().max(64).exactOptional().describe('size-BYTES'),
      preserveMode: z.boolean().exactOptional().describe('Store the modes of a tree'),
      preserveMtime: z.boolean().exactOptional().describe('Store its times of modification'),
      bases: z
        .array(z.string().max(255))
        .max(MAX_BASES)
        .exactOptional()
        .describe('The CIDs of earlier trees, of which the tar archive has only the changes'),
      ...addPinParams,
    })
    .refine(...replicationOrder),
  answers: { rows: z.union([addRow, addPinRow]) },
})
