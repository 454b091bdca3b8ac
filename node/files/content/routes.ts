import { z } from 'zod'
import { BYTES_TYPE, CAR_TYPE, defineRoute, TAR_TYPE } from '../../base/http/route.ts'
import { lineOfText, nothing, cidPath as path, stale } from '../../base/http/shapes.ts'
import { gcRow, lsRow, repoStatDocument, statDocument, verifyRow } from './schemas.ts'
import { FOR_OWNERS } from '../../base/http/peer-route.ts'

const onePath = z.strictObject({ path, stale })
const byteCount = z.number().int().min(0).max(Number.MAX_SAFE_INTEGER)

export const readContent = defineRoute({
  method: 'GET',
  path: '/api/v1/cat',
  policy: 'read',
  action: 'content.read',
  resources: ({ path }) => [path],
  waitsFor: 'a node that has this content',
  summary: 'Returns the contents of a file.',
  params: z.strictObject({ path, offset: byteCount.exactOptional(), length: byteCount.exactOptional(), stale }),
  answers: { bytes: [BYTES_TYPE] },
})

export const getContent = defineRoute({
  method: 'GET',
  path: '/api/v1/get',
  policy: 'read',
  action: 'content.read',
  resources: ({ path }) => [path],
  waitsFor: 'a node that has this content',
  summary: 'Returns a file or a whole directory as a tar archive or, with `car`, as a CARv1.',
  params: z.strictObject({
    path,
    car: z.boolean().default(false),
    name: lineOfText(255)
      .regex(/^(?!\.\.?$)[^/\\]+$/, 'give the name of one file or directory')
      .exactOptional()
      .describe('The name of the root in the tar archive; the default is the end of the path'),
    stale,
  }),
  answers: { bytes: [TAR_TYPE, CAR_TYPE] },
})

export const listDirectory = defineRoute({
  method: 'GET',
  path: '/api/v1/ls',
  policy: 'read',
  action: 'content.read',
  resources: ({ path }) => [path],
  waitsFor: 'a node that has this content',
  summary: 'What a directory holds.',
  params: onePath,
  answers: { rows: lsRow },
})

export const statContent = defineRoute({
  method: 'GET',
  path: '/api/v1/stat',
  policy: 'read',
  action: 'content.read',
  resources: ({ path }) => [path],
  waitsFor: 'a node that has this content',
  summary: 'Returns the size and type of a CID’s content.',
  params: z.strictObject({
    path,
    shallow: z
      .boolean()
      .exactOptional()
      .describe(
        'Read only the root block; `dagSize` is then the size that the root states, and `blocks` counts the root and its links',
      ),
    stale,
  }),
  answers: { document: statDocument },
})

export const showRepo = defineRoute({
  method: 'GET',
  path: '/api/v1/repo',
  policy: 'read',
  action: 'status.read',
  peers: FOR_OWNERS,
  summary: 'Returns the usage and quota of this node’s block store.',
  params: nothing,
  answers: { document: repoStatDocument },
})

export const collectGarbage = defineRoute({
  method: 'POST',
  path: '/api/v1/repo/gc',
  policy: 'admin',
  waitsFor: 'the node to collect its garbage',
  summary: 'Removes unpinned blocks while reads and writes continue.',
  params: nothing,
  answers: { rows: gcRow },
})

export const verifyRepo = defineRoute({
  method: 'POST',
  path: '/api/v1/repo/verify',
  policy: 'admin',
  waitsFor: 'the node to check its blocks',
  summary: 'Checks every block of this node against its hash; `repair` fetches damaged blocks from other nodes.',
  params: z.strictObject({
    repair: z.boolean().default(false),
    clear: z.boolean().default(false).describe('First resets the counts of damaged blocks'),
  }),
  answers: { rows: verifyRow },
})
