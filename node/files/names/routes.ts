import { z } from 'zod'
import { ALL_RESOURCES } from '../../base/http/rights.ts'
import { BYTES_TYPE, defineRoute } from '../../base/http/route.ts'
import { stale, cidPath } from '../../base/http/shapes.ts'
import { shareParam, shareRights } from '../../mesh/shares/index.ts'
import { markRights, keepersParam, askedName, followRow, plainName } from '../pins/index.ts'
import {
  givenName,
  importedDocument,
  nameDocument,
  nameExportRow,
  nameHistoryDocument,
  nameImportDocument,
  nameListDocument,
  nameSetDocument,
  publishedDocument,
  unpublishedDocument,
} from './schemas.ts'

/** Names in one `import`: with all their versions they fit the body of a request. */
export const IMPORT_BATCH = 100
/** An IPNS record in base64: those are no longer than 10 KiB. */
const MAX_RECORD_CHARS = 13_656

const was = z.string().min(1).max(256).exactOptional()

export const listNames = defineRoute({
  method: 'GET',
  path: '/api/v1/names',
  policy: 'read',
  action: 'name.read',
  resources: () => [],
  peers: { from: 'cell' },
  summary: 'Lists one page of the cell’s names, in sorted order.',
  params: z.strictObject({
    start: z.string().max(64).exactOptional().describe('Only names with this prefix'),
    limit: z.number().int().min(1).max(1000).default(100).describe('How many, up to 1000'),
    after: z.string().min(1).max(64).exactOptional().describe('Continue after this name'),
    sharing: z.boolean().exactOptional().describe('Count the copies of shared names, and list what other cells share'),
    stale,
  }),
  answers: { document: nameListDocument },
})

export const getName = defineRoute({
  method: 'GET',
  path: '/api/v1/names/get',
  policy: 'read',
  action: 'name.read',
  resources: ({ name }) => [plainName(name)],
  summary: 'Returns the current value of a name.',
  params: z.strictObject({ name: askedName, stale }),
  answers: { document: nameDocument },
})

export const showNameHistory = defineRoute({
  method: 'GET',
  path: '/api/v1/names/history',
  policy: 'read',
  action: 'name.read',
  resources: ({ name }) => [plainName(name)],
  summary: 'Lists the past values of a name, newest first.',
  params: z.strictObject({ name: askedName, stale }),
  answers: { document: nameHistoryDocument },
})

export const setName = defineRoute({
  method: 'POST',
  path: '/api/v1/names/set',
  policy: 'admin',
  action: 'name.set',
  resources: (params) => [
    params.name,
    ...shareRights({ share: params.share ?? params.with }),
    ...(params.with ? [{ action: 'pin.host', resource: ALL_RESOURCES }] : []),
  ],
  peers: { from: 'cell', isPreparedLocally: true },
  summary: 'Points a name at content, and pins that content. If two changes conflict, the second is refused.',
  params: z.strictObject({
    name: givenName,
    cid: cidPath.describe('The new value: CID, CID/path or another @NAME'),
    was: was.describe('Change the name only if it has this CID now; `none` requires that the name is new'),
    share: shareParam,
    with: keepersParam,
  }),
  answers: { document: nameSetDocument },
})

export const removeName = defineRoute({
  method: 'POST',
  path: '/api/v1/names/rm',
  policy: 'admin',
  action: 'name.set',
  resources: ({ name }) => [name],
  peers: { from: 'cell' },
  summary: 'Removes a name, and ends its claim on the content unless a pin follows the name.',
  params: z.strictObject({ name: givenName, was: was.describe('Remove the name only if it has this CID now') }),
  answers: { document: nameDocument },
})

export const listFollowed = defineRoute({
  method: 'GET',
  path: '/api/v1/names/followed',
  policy: 'read',
  action: 'name.read',
  resources: () => [],
  peers: { from: 'cell' },
  summary: 'The names that pins follow.',
  params: z.strictObject({ stale }),
  answers: { rows: followRow },
})

export { followName, unfollowName } from '../pins/index.ts'

export const proveName = defineRoute({
  method: 'GET',
  path: '/api/v1/names/prove',
  policy: 'read',
  action: 'name.read',
  resources: ({ name }) => [plainName(name)],
  summary: 'Exports a proof of a name’s value, in any cell, that a third party can verify.',
  params: z.strictObject({
    name: askedName,
    from: z
      .number()
      .int()
      .min(1)
      .max(Number.MAX_SAFE_INTEGER)
      .exactOptional()
      .describe('Height of the checkpoint at which the proof starts'),
  }),
  answers: { bytes: [BYTES_TYPE] },
})

export const publishName = defineRoute({
  method: 'POST',
  path: '/api/v1/names/publish',
  policy: 'admin',
  action: 'name.publish',
  resources: ({ name }) => [name],
  summary: 'Publishes a name as an IPNS name, from now on.',
  params: z.strictObject({
    name: givenName,
    key: z
      .base64()
      .max(256)
      .exactOptional()
      .describe('An ed25519 key from `ipfs key export`, to keep its IPNS address'),
  }),
  answers: { document: publishedDocument },
})

export const unpublishName = defineRoute({
  method: 'POST',
  path: '/api/v1/names/unpublish',
  policy: 'admin',
  action: 'name.publish',
  resources: ({ name }) => [name],
  summary: 'Stops publishing a name. Its last record expires within two days.',
  params: z.strictObject({ name: givenName }),
  answers: { document: unpublishedDocument },
})

export const readNameKey = defineRoute({
  method: 'GET',
  path: '/api/v1/names/key',
  policy: 'admin',
  summary: 'Exports the private key of a published name, for `ipfs key import`.',
  params: z.strictObject({ name: givenName, stale }),
  answers: { bytes: [BYTES_TYPE] },
})

export const importName = defineRoute({
  method: 'POST',
  path: '/api/v1/names/follow-ipns',
  policy: 'admin',
  action: 'name.set',
  resources: (params) => [params.name, ...markRights(params)],
  summary: 'Makes a name of the cell follow someone else’s IPNS name.',
  params: z.strictObject({
    ipns: z.string().min(1).max(256).describe('/ipns/…'),
    name: givenName.describe('The name in the cell'),
    record: z.base64().max(MAX_RECORD_CHARS).exactOptional().describe('A record that the mesh does not have yet'),
    outside: z
      .boolean()
      .exactOptional()
      .describe('Fetch its records from ipfs.gateways and ipfs.routers, every minute'),
  }),
  answers: { document: importedDocument },
})

export const readNameRecord = defineRoute({
  method: 'GET',
  path: '/api/v1/names/record',
  policy: 'read',
  action: 'name.read',
  resources: ({ name }) => [plainName(name)],
  summary: 'Returns the latest record of an IPNS name in the standard IPFS format.',
  params: z.strictObject({ name: z.string().min(1).max(256).describe('NAME that is published, or /ipns/…') }),
  answers: { bytes: [BYTES_TYPE] },
})

export const exportNames = defineRoute({
  method: 'GET',
  path: '/api/v1/names/export',
  policy: 'read',
  action: 'name.read',
  resources: () => [],
  peers: { from: 'cell' },
  summary: 'Exports every name with its versions, in the format that `import` accepts.',
  params: z.strictObject({ stale }),
  answers: { rows: nameExportRow },
})

export const importNames = defineRoute({
  method: 'POST',
  path: '/api/v1/names/import',
  policy: 'admin',
  action: 'name.set',
  resources: ({ rows }) => rows.map(({ name }) => name),
  summary: 'Imports exported names. An existing name gets the CID as its next version.',
  params: z.strictObject({ rows: z.array(nameExportRow).max(IMPORT_BATCH) }),
  answers: { document: nameImportDocument },
})
