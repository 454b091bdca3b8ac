import { z } from 'zod'
import { PIN_WRITERS } from '../../base/host/member-limit.ts'
import { ALL_RESOURCES } from '../../base/http/rights.ts'
import { BYTES_TYPE, defineRoute } from '../../base/http/route.ts'
import { atParam, stale, cidPath } from '../../base/http/shapes.ts'
import { shareParam, shareRights } from '../../mesh/shares/index.ts'
import {
  addition,
  allowEmpty,
  keepParam,
  pinOptions,
  markRights,
  keepersParam,
  askedName,
  followRow,
  plainName,
} from '../pins/index.ts'
import {
  anyName,
  nameKeepDocument,
  nameRemovalDocument,
  givenName,
  importedDocument,
  nameDocument,
  nameExportRow,
  nameImportDocument,
  nameListDocument,
  nameSetDocument,
  publishedDocument,
  unpublishedDocument,
} from './schemas.ts'

/** The rows of one `import`, and their versions together, fit the body of a request. */
export const IMPORT_BATCH = 100
/** An IPNS record in base64: those are no longer than 10 KiB. */
const MAX_RECORD_CHARS = 13_656

/** An added name takes the rights of pins, and a set name those of names. Only the handler knows which one is meant. */
const READING = { action: 'name.read', orActions: ['pin.read'], resources: () => [] }
const WRITING = {
  action: 'name.set',
  orActions: PIN_WRITERS,
  resources: () => [],
  peers: { from: 'cell', need: ['name.set', ...PIN_WRITERS] },
} as const
const FOR_READERS = { from: 'cell', need: ['name.read', 'pin.read'] } as const

const was = z.string().min(1).max(256).exactOptional()

export const listNames = defineRoute({
  method: 'GET',
  path: '/api/v1/names',
  policy: 'read',
  ...READING,
  peers: FOR_READERS,
  summary: 'Lists one page of the cell’s names, in sorted order, each with its newest version.',
  params: z.strictObject({
    start: z.string().max(300).exactOptional().describe('Only names with this prefix'),
    limit: z.number().int().min(1).max(1000).default(100).describe('How many, up to 1000'),
    after: z.string().min(1).max(300).exactOptional().describe('Continue after this name'),
    copies: z.boolean().exactOptional().describe('Ask the holders for the copies of each newest version'),
    sharing: z.boolean().exactOptional().describe('Count the copies of shared names, and list what other cells share'),
    stale,
  }),
  answers: { document: nameListDocument },
})

export const getName = defineRoute({
  method: 'GET',
  path: '/api/v1/names/get',
  policy: 'read',
  ...READING,
  summary: 'Returns the newest version of a name, or the one that NAME~1 or `at` chooses.',
  params: z.strictObject({ name: askedName, at: atParam, stale }),
  answers: { document: nameDocument },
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
  summary:
    'Pins content as the next version of a name, once a copy is held. If two changes conflict, the second is refused.',
  params: z.strictObject({
    name: givenName,
    cid: cidPath.describe('The new value: CID, CID/path or another @NAME'),
    was: was.describe('Change the name only if it has this CID now; `none` requires that the name is new'),
    share: shareParam,
    with: keepersParam,
    keep: keepParam,
    allowEmpty,
    added: addition
      .pick({ source: true, isNameGiven: true, bytes: true, files: true })
      .exactOptional()
      .describe('What `add` knows about the content'),
    pin: z
      .strictObject(pinOptions)
      .pick({
        name: true,
        replicationMin: true,
        replicationMax: true,
        allocations: true,
        metadata: true,
        priority: true,
      })
      .exactOptional()
      .describe('The options of its pin'),
  }),
  answers: { document: nameSetDocument },
})

export const revertName = defineRoute({
  method: 'POST',
  path: '/api/v1/names/revert',
  policy: 'admin',
  ...WRITING,
  summary:
    'Goes back to an earlier version, by default the one before the newest. Its content becomes the next version.',
  params: z.strictObject({
    name: anyName.describe('NAME, or NAME~2 for the version two before the newest'),
    at: atParam,
  }),
  answers: { document: nameSetDocument },
})

export const removeName = defineRoute({
  method: 'POST',
  path: '/api/v1/names/rm',
  policy: 'admin',
  ...WRITING,
  summary: 'Removes a name with all its versions, or drops one version. Content that has no other claim is unpinned.',
  params: z.strictObject({
    name: anyName.describe('NAME, or NAME~1 to drop only the version before the newest'),
    at: atParam.describe('Drop only the version with this number, or of this time'),
    was: was.describe('Remove it only if the name has this CID now'),
  }),
  answers: { document: nameRemovalDocument },
})

export const keepVersions = defineRoute({
  method: 'POST',
  path: '/api/v1/names/keep',
  policy: 'admin',
  ...WRITING,
  summary: 'Sets how many versions a name keeps, and drops the others. The newest always stays.',
  params: z.strictObject({
    name: anyName,
    keep: keepParam.unwrap().describe('A number of versions such as 5, a time such as 30d, or `all`'),
  }),
  answers: { document: nameKeepDocument },
})

export const renameName = defineRoute({
  method: 'POST',
  path: '/api/v1/names/mv',
  policy: 'admin',
  ...WRITING,
  summary: 'Renames an added name, with all its versions.',
  params: z.strictObject({ name: anyName, to: anyName.max(255).describe('The new name') }),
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

export { followName, resolveName, showNameHistory, unfollowName } from '../pins/index.ts'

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
  ...READING,
  peers: FOR_READERS,
  summary: 'Exports every name with its versions, in the format that `import` accepts.',
  params: z.strictObject({ stale }),
  answers: { rows: nameExportRow },
})

export const importNames = defineRoute({
  method: 'POST',
  path: '/api/v1/names/import',
  policy: 'admin',
  action: 'name.set',
  orActions: ['pin.write'],
  resources: ({ rows }) =>
    rows.map(({ name, kind }) => (kind === 'added' ? { action: 'pin.write', resource: ALL_RESOURCES } : name)),
  summary: 'Imports exported names. An existing name gets the CID as its next version.',
  params: z.strictObject({ rows: z.array(nameExportRow).max(IMPORT_BATCH) }),
  answers: { document: nameImportDocument },
})
