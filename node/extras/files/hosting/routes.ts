import { z } from 'zod'
import { ALL_RESOURCES } from '../../../base/http/rights.ts'
import { defineRoute } from '../../../base/http/route.ts'
import { count, nothing } from '../../../base/http/shapes.ts'
import { shareParam, shareRights } from '../../../mesh/shares/index.ts'
import { cellName } from '../../../files/pins/index.ts'
import { tenantDocument, hostingDocument } from './schemas.ts'

export { offerSpace } from '../../../mesh/membership/index.ts'

export const showHosting = defineRoute({
  method: 'GET',
  path: '/api/v1/hosting',
  policy: 'read',
  action: 'host.read',
  peers: { from: 'cell' },
  summary: 'Lists the tenants of this cell and its hosts.',
  params: nothing,
  answers: { document: hostingDocument },
})

export const allowTenant = defineRoute({
  method: 'POST',
  path: '/api/v1/hosting/allow',
  policy: 'admin',
  action: 'host.write',
  resources: (params) => [ALL_RESOURCES, ...shareRights(params)],
  takesNoPrefix: true,
  summary: 'Lets another cell keep content here, or changes its allowance.',
  params: z.strictObject({
    cell: cellName,
    spaceBytes: z.int().min(1).describe('The allowance'),
    retainSeconds: z
      .number()
      .min(1)
      .max(315_576_000, 'is over 10 years')
      .exactOptional()
      .describe('How long released content is kept; 30 days for a new tenant'),
    share: shareParam.describe('The cells that may read its pins besides itself, such as its successor; or `none`'),
  }),
  answers: { document: tenantDocument.extend({ warnings: z.array(z.string()).optional() }) },
})

export const removeTenant = defineRoute({
  method: 'POST',
  path: '/api/v1/hosting/rm',
  policy: 'admin',
  action: 'host.write',
  summary: 'Stops hosting a cell. Its content is unpinned after the retention time.',
  params: z.strictObject({ cell: cellName, now: z.boolean().default(false).describe('Unpin its content at once') }),
  answers: { document: tenantDocument },
})

export const freeReleased = defineRoute({
  method: 'POST',
  path: '/api/v1/hosting/free',
  policy: 'admin',
  action: 'host.write',
  summary: 'Unpins what a tenant has released, before its retention time has ended. Its current copies stay.',
  params: z.strictObject({ cell: cellName }),
  answers: { document: tenantDocument.extend({ freed: z.object({ roots: count, bytes: count }) }) },
})
