// The answers about names and their versions, which routes and calls between nodes share.
import { z } from 'zod'
import { count, isoTime, names, staleMark } from '../../base/http/shapes.ts'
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
