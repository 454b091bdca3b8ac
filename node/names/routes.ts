import { z } from 'zod'
import { BYTES_TYPE, defineRoute } from '../http/route.ts'
import { stale, cidPath } from '../http/shapes.ts'
import { pinDocument, pinOptions, replicationOrder } from '../pins/schemas.ts'
import {
  askedName,
  followRow,
  givenName,
  importedDocument,
  nameDocument,
  nameExportRow,
  nameHistoryDocument,
  nameImportDocument,
  nameListDocument,
  nameSetDocument,
  publishedDocument,
  unfollowDocument,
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
  summary: 'One page of the names of the cell, in their order.',
  params: z.strictObject({
    start: z.string().max(64).exactOptional().describe('Those that begin with this'),
    limit: z.number().int().min(1).max(1000).default(100).describe('How many, up to 1000'),
    after: z.string().min(1).max(64).exactOptional().describe('Go on behind this name'),
    stale,
  }),
  answers: { document: nameListDocument },
})

export const getName = defineRoute({
  method: 'GET',
  path: '/api/v1/names/get',
  policy: 'read',
  summary: 'What a name stands for.',
  params: z.strictObject({ name: askedName, stale }),
  answers: { document: nameDocument },
})

export const showNameHistory = defineRoute({
  method: 'GET',
  path: '/api/v1/names/history',
  policy: 'read',
  summary: 'What a name has stood for, the newest first.',
  params: z.strictObject({ name: askedName, stale }),
  answers: { document: nameHistoryDocument },
})

export const setName = defineRoute({
  method: 'POST',
  path: '/api/v1/names/set',
  policy: 'admin',
  summary: 'Has a name stand for some content. Of two that change it at once the second is refused.',
  params: z.strictObject({
    name: givenName,
    cid: cidPath.describe('What it is to stand for: CID, CID/path or another @NAME'),
    was: was.describe('Only where it stands for this CID now, or `none` where it is new'),
  }),
  answers: { document: nameSetDocument },
})

export const removeName = defineRoute({
  method: 'POST',
  path: '/api/v1/names/rm',
  policy: 'admin',
  summary: 'Removes a name; the content stays.',
  params: z.strictObject({ name: givenName, was: was.describe('Only where it stands for this CID now') }),
  answers: { document: nameDocument },
})

export const listFollowed = defineRoute({
  method: 'GET',
  path: '/api/v1/names/followed',
  policy: 'read',
  summary: 'The names that pins follow.',
  params: z.strictObject({ stale }),
  answers: { rows: followRow },
})

export const followName = defineRoute({
  method: 'POST',
  path: '/api/v1/names/follow',
  policy: 'admin',
  summary: 'Pins what a name stands for, now and after each change: the version before is kept until the next is held.',
  params: z.strictObject({
    name: askedName,
    pin: z
      .strictObject(pinOptions)
      .prefault({})
      .refine(...replicationOrder),
  }),
  answers: { document: pinDocument },
})

export const unfollowName = defineRoute({
  method: 'POST',
  path: '/api/v1/names/unfollow',
  policy: 'admin',
  summary: 'Ends that, and unpins what was pinned for it.',
  params: z.strictObject({ name: askedName }),
  answers: { document: unfollowDocument },
})

export const proveName = defineRoute({
  method: 'GET',
  path: '/api/v1/names/prove',
  policy: 'read',
  summary: 'What a name of any cell stands for, as a file that proves it to a stranger.',
  params: z.strictObject({ name: askedName }),
  answers: { bytes: [BYTES_TYPE] },
})

export const publishName = defineRoute({
  method: 'POST',
  path: '/api/v1/names/publish',
  policy: 'admin',
  summary: 'Publishes a name as an IPNS name, from now on.',
  params: z.strictObject({
    name: givenName,
    key: z
      .base64()
      .max(256)
      .exactOptional()
      .describe('An ed25519 key, as `ipfs key export` writes it: its address stays'),
  }),
  answers: { document: publishedDocument },
})

export const unpublishName = defineRoute({
  method: 'POST',
  path: '/api/v1/names/unpublish',
  policy: 'admin',
  summary: 'Ends that: the last record expires within two days.',
  params: z.strictObject({ name: givenName }),
  answers: { document: unpublishedDocument },
})

export const readNameKey = defineRoute({
  method: 'GET',
  path: '/api/v1/names/key',
  policy: 'admin',
  summary: 'The secret key of a published name, as `ipfs key import` takes it.',
  params: z.strictObject({ name: givenName, stale }),
  answers: { bytes: [BYTES_TYPE] },
})

export const importName = defineRoute({
  method: 'POST',
  path: '/api/v1/names/follow-ipns',
  policy: 'admin',
  summary: 'Has a name of the cell follow an IPNS name of somebody else.',
  params: z.strictObject({
    ipns: z.string().min(1).max(256).describe('/ipns/…'),
    name: givenName.describe('What it is called in the cell'),
    record: z.base64().max(MAX_RECORD_CHARS).exactOptional().describe('A record that the mesh does not have yet'),
  }),
  answers: { document: importedDocument },
})

export const readNameRecord = defineRoute({
  method: 'GET',
  path: '/api/v1/names/record',
  policy: 'read',
  summary: 'The newest record of an IPNS name, as every IPFS node takes it.',
  params: z.strictObject({ name: z.string().min(1).max(256).describe('NAME that is published, or /ipns/…') }),
  answers: { bytes: [BYTES_TYPE] },
})

export const exportNames = defineRoute({
  method: 'GET',
  path: '/api/v1/names/export',
  policy: 'read',
  summary: 'Every name with its versions, as `import` takes them.',
  params: z.strictObject({ stale }),
  answers: { rows: nameExportRow },
})

export const importNames = defineRoute({
  method: 'POST',
  path: '/api/v1/names/import',
  policy: 'admin',
  summary: 'Sets names as an export has them; one that is there already gets the CID as its next version.',
  params: z.strictObject({ rows: z.array(nameExportRow).max(IMPORT_BATCH) }),
  answers: { document: nameImportDocument },
})
