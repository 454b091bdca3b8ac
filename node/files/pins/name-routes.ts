// The names serve these routes, and the verbs of pins and of content call them.
import { z } from 'zod'
import { defineRoute } from '../../base/http/route.ts'
import { atParam, cidPath, count, isoTime, names, stale, staleMark } from '../../base/http/shapes.ts'
import { askedName } from './follow-routes.ts'
import { copyTotal } from './hosted-copies.ts'

export const resolved = z
  .object({
    path: z.string().describe('CID[/path]'),
    kind: z.enum(['added', 'set', 'foreign', 'pin']).describe('`pin` if the text is a CID, its beginning, or a label'),
    name: z.string().exactOptional(),
    number: count.exactOptional().describe('The number of the version, if it has one'),
    unsure: z.string().exactOptional().describe('Why a newer version may exist; only with `mayBeOld`'),
    stale: staleMark,
  })
  .meta({ id: 'ResolvedName' })
export type Resolved = z.output<typeof resolved>

export const resolveName = defineRoute({
  method: 'GET',
  path: '/api/v1/names/resolve',
  policy: 'read',
  action: 'name.read',
  orActions: ['pin.read'],
  resources: () => [],
  summary: 'Resolves NAME, @NAME or @NAME~1, with a path below it, to a CID.',
  params: z.strictObject({
    path: cidPath.describe('NAME[/path]'),
    at: atParam,
    mayBeOld: z.boolean().exactOptional().describe('Without a quorum, answer for an added name as this node knows it'),
    stale,
  }),
  answers: { document: resolved },
})

export const listedVersion = z.object({
  number: count.exactOptional().describe('Absent if only a proof or an IPNS record tells of the version'),
  cid: z.string().max(256),
  by: z.string().max(128).describe('Peer id of the node that received the request'),
  time: isoTime,
  bytes: count.exactOptional().describe('The size of its files, if it is known'),
  files: count.exactOptional(),
  expires: isoTime.exactOptional(),
})
const versionRow = listedVersion.extend({
  total: copyTotal.exactOptional().describe('With `copies`: its copies, in all cells'),
})
export type VersionRow = z.output<typeof versionRow>

const kind = z.enum(['added', 'set']).describe('Only plain `add` has written an added name. Others rely on a set name')
/** A node of 0.9.0 answers without these. */
export const aboutName = {
  kind: kind.exactOptional(),
  count: count.exactOptional().describe('The number of its versions'),
  keep: z.string().max(32).exactOptional().describe('Its rule for old versions; absent if it keeps all'),
}

export const historyPage = z.object({
  name: z.string().max(320),
  kind,
  count: aboutName.count.unwrap(),
  keep: aboutName.keep,
  versions: z.array(versionRow).max(1000).describe('The newest first'),
  next: count.nullable().describe('Pass this as `before` to get the next page; null on the last page'),
})
export type HistoryPage = z.output<typeof historyPage>

export const nameHistoryDocument = historyPage.extend({ names, stale: staleMark }).meta({ id: 'NameHistoryDocument' })
export type NameHistoryDocument = z.output<typeof nameHistoryDocument>

export const showNameHistory = defineRoute({
  method: 'GET',
  path: '/api/v1/names/history',
  policy: 'read',
  action: 'name.read',
  orActions: ['pin.read'],
  resources: () => [],
  summary: 'Lists one page of the versions of a name, newest first.',
  params: z.strictObject({
    name: askedName,
    limit: z.number().int().min(1).max(1000).default(100).describe('How many, up to 1000'),
    before: count.min(1).exactOptional().describe('Continue before the version with this number'),
    copies: z.boolean().exactOptional().describe('Ask the holders for the copies of each version'),
    stale,
  }),
  answers: { document: nameHistoryDocument },
})
