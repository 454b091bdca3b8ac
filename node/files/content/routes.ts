import { z } from 'zod'
import { isCid } from '../../../protocols/shared/content-path.ts'
import { BYTES_TYPE, CAR_TYPE, defineRoute, TAR_TYPE } from '../../base/http/route.ts'
import { ALL_RESOURCES, type Resource } from '../../base/http/rights.ts'
import { atParam as at, lineOfText, nothing, cidPath as path, stale } from '../../base/http/shapes.ts'
import { CAT, GET } from './endpoints.ts'
import { diffRow, gcRow, lsRow, repoStatDocument, statDocument, treeRow, verifyRow } from './schemas.ts'
import { FOR_OWNERS } from '../../base/http/peer-route.ts'

const byteCount = z.number().int().min(0).max(Number.MAX_SAFE_INTEGER)

/** A right to a name covers only its newest version. */
const pathOrAll = (params: { path: string; at?: string }): Resource[] => [
  params.at === undefined ? params.path : ALL_RESOURCES,
]

export const readContent = defineRoute({
  ...CAT,
  policy: 'read',
  action: 'content.read',
  resources: pathOrAll,
  summary: 'Returns the contents of a file.',
  params: z.strictObject({ path, at, offset: byteCount.exactOptional(), length: byteCount.exactOptional(), stale }),
  answers: { bytes: [BYTES_TYPE] },
})

export const getContent = defineRoute({
  ...GET,
  policy: 'read',
  action: 'content.read',
  resources: pathOrAll,
  summary: 'Returns a file or a whole directory as a tar archive or, with `car`, as a CARv1.',
  params: z.strictObject({
    path,
    at,
    car: z.boolean().default(false),
    name: lineOfText(255)
      .regex(/^(?!\.\.?$)[^/\\]+$/, 'give the name of one file or directory')
      .exactOptional()
      .describe('The name of the root in the tar archive; the default is the end of the path'),
    cids: z.boolean().exactOptional().describe('Give each entry’s CID in a pax comment'),
    into: z
      .string()
      .max(4096)
      .exactOptional()
      .describe('A private directory in which the node may place large files; only for the owner on the Unix socket'),
    intoId: z.string().max(41).exactOptional().describe('The device and the inode of that directory, as DEVICE:INODE'),
    stale,
  }),
  answers: { bytes: [TAR_TYPE, CAR_TYPE] },
})

export const listDirectory = defineRoute({
  method: 'GET',
  path: '/api/v1/ls',
  policy: 'read',
  action: 'content.read',
  resources: pathOrAll,
  waitsFor: 'a node that has this content',
  summary: 'What a directory holds.',
  params: z.strictObject({
    path,
    at,
    recursive: z.boolean().exactOptional().describe('List the whole tree; each `name` is then a path'),
    stale,
  }),
  answers: { rows: lsRow },
})

export const diffContent = defineRoute({
  method: 'GET',
  path: '/api/v1/diff',
  policy: 'read',
  action: 'content.read',
  resources: ({ from, to }) => [from, to],
  waitsFor: 'the node to compare the two versions',
  summary: 'Lists what was added, changed, removed and renamed between two trees or files.',
  params: z.strictObject({ from: path, to: path, stale }),
  answers: { rows: diffRow },
})

export const listTree = defineRoute({
  method: 'GET',
  path: '/api/v1/tree',
  policy: 'read',
  action: 'content.read',
  resources: ({ path }) => [path],
  waitsFor: 'a node that has this content',
  summary: 'Lists a tree for a program that keeps a copy of it, each directory before its entries.',
  params: z.strictObject({
    path,
    since: z
      .string()
      .max(255)
      .refine(isCid, 'give a CID')
      .exactOptional()
      .describe('Leave out what is the same in this tree, as far as the node has it and the caller may read it'),
    stale,
  }),
  answers: { rows: treeRow },
})

export const getFiles = defineRoute({
  method: 'GET',
  path: '/api/v1/tree/files',
  repeatsLists: true,
  policy: 'read',
  action: 'content.read',
  resources: ({ path }) => [path],
  waitsFor: 'a node that has this content',
  summary: 'Returns some files of a tree as a tar archive, in the given order, with each CID in a pax comment.',
  params: z.strictObject({
    path,
    files: z.array(z.string()).describe('Paths below the root, as `/api/v1/tree` lists them'),
    stale,
  }),
  answers: { bytes: [TAR_TYPE] },
})

export const statContent = defineRoute({
  method: 'GET',
  path: '/api/v1/stat',
  policy: 'read',
  action: 'content.read',
  resources: pathOrAll,
  waitsFor: 'a node that has this content',
  summary: 'Returns the size and type of a CID’s content.',
  params: z.strictObject({
    path,
    at,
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
