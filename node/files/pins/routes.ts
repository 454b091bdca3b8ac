import { z } from 'zod'
import { ALL_RESOURCES } from '../../base/http/rights.ts'
import { defineRoute, NDJSON_TYPE } from '../../base/http/route.ts'
import { cidPath as path, peer, stale } from '../../base/http/shapes.ts'
import { verifyRow } from '../content/index.ts'
import { markRights } from './marks/mark-rights.ts'
import {
  fileNames,
  hostOptions,
  keepRecursive,
  markOptions,
  shareOptions,
  metadata,
  mode,
  ownPinOptions,
  pinDocument,
  pinExportRow,
  pinImportRow,
  pinListDocument,
  pinName,
  pinRemovalDocument,
  pinRewrite,
  pinStatus,
  pinStatusDocument,
  pinStatusListDocument,
  pinWait,
  repairPlanDocument,
  replicationOrder,
} from './schemas.ts'
import { FOR_OWNERS } from '../../base/http/peer-route.ts'

// It has a file of its own so that `kairos add` does not build the other routes.
export { addContent } from './add/add-route.ts'

const local = z.boolean().default(false).describe('Only on this node')

const features = z.boolean().exactOptional().describe('False leaves out the pins that only features claim')

/** Where a page begins, how long it is, and in which order. */
const page = {
  limit: z.number().int().min(1).max(1000).default(100),
  after: z.string().min(1).max(1024).exactOptional().describe('`next` of the previous page'),
  order: z.enum(['cid', 'name', 'created']).exactOptional(),
}
export const pinPage = z.strictObject(page)
export type PinPage = z.output<typeof pinPage>

export const pinFilter = {
  name: pinName.exactOptional().describe('Only pins whose label, or one of whose names, has this prefix'),
  metadata: metadata.exactOptional().describe('All of these'),
  mode: mode.exactOptional(),
  allocatedTo: peer.exactOptional().describe('Peer id or name of a holder'),
  createdAfter: z.iso.datetime({ offset: true }).exactOptional(),
  createdBefore: z.iso.datetime({ offset: true }).exactOptional(),
}
const filterSchema = z.strictObject({
  ...pinFilter,
  local: z
    .boolean()
    .exactOptional()
    .describe('List what this node stores itself: a light node’s own pins, or a full node’s allocations'),
})
export type PinFilter = z.output<typeof filterSchema> & {
  /** Only a full node's own work sets this. People get the pins of memory by asking for their metadata. */
  withMemory?: true
  /** Only pins that have this key, with any value. */
  metadataKey?: string
  /** `name` also finds the versions of names. The clients of IPFS know only labels. */
  withNames?: true
  features?: boolean
  /** Leaves out the pins that only features of these kinds claim, because the caller may not read them. */
  closed?: readonly string[]
}

export const listPins = defineRoute({
  method: 'GET',
  path: '/api/v1/pins',
  policy: 'read',
  action: 'pin.read',
  peers: FOR_OWNERS,
  summary: 'One page of the pins that were agreed on.',
  params: z.strictObject({
    ...pinFilter,
    features,
    local: local.describe('What this node keeps itself'),
    sizes: z.boolean().default(false).describe('Add `bytes` to each pin, which may ask its holders'),
    ...page,
    stale,
  }),
  answers: { document: pinListDocument },
})

export const getPin = defineRoute({
  method: 'GET',
  path: '/api/v1/pins/get',
  policy: 'read',
  action: 'pin.read',
  summary: 'One pin, as it was agreed on.',
  params: z.strictObject({ path, stale }),
  answers: { document: pinDocument },
})

export const addPin = defineRoute({
  method: 'POST',
  path: '/api/v1/pins/add',
  policy: 'admin',
  action: 'pin.write',
  takesNoPrefix: true,
  resources: (params) => [
    ALL_RESOURCES,
    ...markRights(params),
    ...((params.with ?? params.without) ? [{ action: 'pin.host', resource: ALL_RESOURCES }] : []),
  ],
  waitsFor: 'the cell to pin it',
  summary: 'Agrees on a pin. With `wait` a stream of its status, whenever that changes, until the copies are held.',
  params: z
    .strictObject({
      path,
      ...ownPinOptions,
      ...markOptions,
      ...hostOptions,
      ...shareOptions,
      keepRecursive,
      fileNames,
      keepExpiry: z.boolean().exactOptional().describe('Without `expiresInSeconds`, leave an expiry as it is'),
      wait: pinWait.exactOptional(),
    })
    .refine(...replicationOrder),
  answers: { document: pinDocument, rows: pinStatusDocument },
})

export const removePin = defineRoute({
  method: 'POST',
  path: '/api/v1/pins/rm',
  policy: 'admin',
  action: 'pin.write',
  waitsFor: 'the cell to agree',
  summary:
    "Ends the owner's claim on a pin, and drops the versions of added names that have it. The content is unpinned unless other claims remain.",
  params: z.strictObject({
    path,
    allClaims: z.boolean().exactOptional().describe('End all other claims, too; that of a feature needs its right'),
  }),
  answers: { document: pinRemovalDocument },
})

export const updatePin = defineRoute({
  method: 'POST',
  path: '/api/v1/pins/update',
  policy: 'admin',
  action: 'pin.write',
  waitsFor: 'the cell to hold the new version',
  summary: 'Pins `to` as `from` is pinned. Unless `keep` is set, it waits for the new copies and then unpins `from`.',
  params: z.strictObject({ from: path, to: path, keep: z.boolean().default(false) }),
  answers: { document: pinDocument },
})

export const showPinStatus = defineRoute({
  method: 'GET',
  path: '/api/v1/pins/status',
  policy: 'read',
  action: 'pin.read',
  waitsFor: 'the nodes that hold it',
  peers: FOR_OWNERS,
  summary: 'Returns the status of one pin on every node that it is allocated to.',
  params: z.strictObject({ path, local, stale }),
  answers: { document: pinStatusDocument },
})

export const listPinStatuses = defineRoute({
  method: 'GET',
  path: '/api/v1/pins/statuses',
  policy: 'read',
  action: 'pin.read',
  waitsFor: 'the nodes that hold the pins',
  peers: FOR_OWNERS,
  summary: 'Returns the status of one page of pins.',
  params: z.strictObject({
    ...pinFilter,
    features,
    statuses: z.array(pinStatus).exactOptional().describe('Only pins with a copy in one of these states'),
    local,
    ...page,
    stale,
  }),
  answers: { document: pinStatusListDocument },
})

export const recoverPins = defineRoute({
  method: 'POST',
  path: '/api/v1/pins/recover',
  policy: 'admin',
  action: 'pin.write',
  summary: 'Retries one failed pin, or all of them, immediately.',
  params: z.strictObject({ path: path.exactOptional(), local: z.boolean().default(false) }),
  answers: { document: z.object({ recovered: z.number().int().describe('Copies') }) },
})

export const verifyPin = defineRoute({
  method: 'POST',
  path: '/api/v1/pins/verify',
  policy: 'admin',
  action: 'pin.write',
  waitsFor: 'the nodes to prove their copies',
  summary: 'Reads every block of a pin here and checks its hash; `repair` fetches what is damaged or missing.',
  params: z.strictObject({ path, repair: z.boolean().default(false) }),
  answers: { rows: verifyRow },
})

export const planRepairs = defineRoute({
  method: 'GET',
  path: '/api/v1/pins/plan',
  policy: 'read',
  action: 'pin.read',
  peers: { from: 'cell' },
  summary: 'What repair and rebalance would move now; nothing is changed.',
  params: z.strictObject({
    limit: z.int().min(1).max(1_000_000).default(1000).describe('The most moves, and the most short pins'),
    stale,
  }),
  answers: { document: repairPlanDocument },
})

export const exportPins = defineRoute({
  method: 'GET',
  path: '/api/v1/state/export',
  policy: 'read',
  action: 'pin.read',
  peers: { from: 'cell' },
  summary: 'Every pin, oldest first, one per line.',
  params: z.strictObject({ stale }),
  answers: { rows: pinExportRow },
})

export const importPins = defineRoute({
  method: 'POST',
  path: '/api/v1/state/import',
  policy: 'admin',
  action: 'pin.write',
  summary: 'Imports the pins of an export. An invalid line is reported in its own row, and the import continues.',
  params: pinRewrite,
  accepts: [NDJSON_TYPE],
  answers: { rows: pinImportRow },
})
