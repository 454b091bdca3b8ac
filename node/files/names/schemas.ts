import { z } from 'zod'
import { received } from '../../mesh/shares/index.ts'
import { count, isoTime, lineOfText, names, staleMark } from '../../base/http/shapes.ts'
import { aboutName, listedVersion, copyTotal, keepParam, versionOutcome } from '../pins/index.ts'
import { NAME } from './commands.ts'
import { MAX_NAME_CHARS } from './model.ts'

/** The schema of a name that is being set. A name that is looked up may be any text, and is then simply unknown. */
export const givenName = z
  .string()
  .regex(NAME, 'must be 1 to 64 of a–z, 0–9, ".", "_" and "-", and begin with a letter or digit')

/** The name of any file is a name. */
export const anyName = lineOfText(MAX_NAME_CHARS).min(1)
/** One line of an export has at most this many versions. */
export const EXPORTED_AT_ONCE = 100

const follows = z
  .object({ ipns: z.string(), sequence: z.string().describe('Of its record'), seen: isoTime })
  .describe('The IPNS name that it follows, and when a record of that was last found, within the hour')

export const nameRow = z
  .object({
    name: z.string(),
    ...aboutName,
    ...listedVersion.shape,
    ipns: z.string().nullable().describe('The IPNS name under which it is published'),
    follows: follows.nullable(),
    total: copyTotal
      .exactOptional()
      .describe('With `copies`, or with `sharing` for a shared name: its copies in all cells'),
    share: z.array(z.string()).exactOptional().describe('With `copies`: the other cells that may read it, or `mesh`'),
    public: z.literal(true).exactOptional().describe('With `copies`: present if anybody may read it from a gateway'),
  })
  .meta({ id: 'NameRow' })

export const nameDocument = nameRow.extend({ names, stale: staleMark }).meta({ id: 'NameDocument' })
export type NameDocument = z.output<typeof nameDocument>

export const sharedRow = z
  .object({
    name: z.string().max(128),
    cid: z.string().max(256),
    by: z.string().max(128),
    time: isoTime,
    total: copyTotal.exactOptional(),
  })
  .meta({ id: 'SharedNameRow' })
export type SharedRow = z.output<typeof sharedRow>

export const nameListDocument = z
  .object({
    entries: z.array(nameRow),
    shared: z
      .array(sharedRow)
      .exactOptional()
      .describe('With `sharing`, on the last page: CELL/NAME as other cells tell it'),
    silent: z.array(z.string()).exactOptional().describe('The cells that did not tell what they share'),
    partial: z.array(z.string()).exactOptional().describe('The cells that may share more names than are listed'),
    received: received
      .exactOptional()
      .describe('With `sharing` and without `start`, on the last page: the files and folders that other cells share'),
    next: z.string().nullable().describe('Pass this as `after` to get the next page; null on the last page'),
    names,
    stale: staleMark,
  })
  .meta({ id: 'NameListDocument' })
export type NameListDocument = z.output<typeof nameListDocument>

export const nameSetDocument = nameDocument
  .extend({
    was: z.string().nullable().describe('The CID before; null where the name is new'),
    audience: z.array(z.string()).exactOptional().describe('The other cells that may read it, if there are any'),
    version: versionOutcome.exactOptional(),
    heldBack: z.string().exactOptional().describe('Why the public pin that follows the name keeps its old version'),
  })
  .meta({ id: 'NameSetDocument' })
export type NameSetDocument = z.output<typeof nameSetDocument>

export const publishedDocument = z
  .object({
    name: z.string(),
    ipns: z.string().describe('/ipns/…, for everybody who knows IPNS'),
    cid: z.string(),
    sequence: z.string(),
    expires: isoTime.describe('Applies to this record, which is renewed well before it expires'),
    holders: count.describe('Other nodes that have taken the record'),
  })
  .meta({ id: 'PublishedDocument' })

export const unpublishedDocument = publishedDocument
  .pick({ name: true, ipns: true })
  .meta({ id: 'UnpublishedDocument' })

export const importedDocument = z
  .object({ name: z.string(), cid: z.string(), was: z.string().nullable(), follows })
  .meta({ id: 'ImportedDocument' })

export const nameRemovalDocument = nameDocument
  .extend({
    dropped: count.exactOptional().describe('The number of versions that were dropped'),
    now: z.string().nullable().exactOptional().describe('The CID that the name means now; null if it is gone'),
    stillPinned: z
      .array(z.string())
      .exactOptional()
      .describe('The first of their CIDs that the owner has also pinned, shared or published'),
  })
  .meta({ id: 'NameRemovalDocument' })
export type NameRemovalDocument = z.output<typeof nameRemovalDocument>

export const nameKeepDocument = nameDocument
  .extend({
    dropped: count.describe('The number of versions that were dropped'),
    isWaiting: z.boolean().describe('Further versions go once the newest has its copies'),
  })
  .meta({ id: 'NameKeepDocument' })

const anyTime = z.iso.datetime({ offset: true })

/** A name in the file that `state export` writes: `type` tells it from a pin. */
export const nameExportRow = z
  .strictObject({
    type: z.literal('name'),
    name: anyName,
    kind: aboutName.kind.describe('Absent for the values of a set name that have no numbers'),
    keep: keepParam,
    hasNewer: z.literal(true).exactOptional().describe('A later line has newer versions of the name'),
    versions: z
      .array(z.strictObject({ ...listedVersion.shape, time: anyTime, expires: anyTime.exactOptional() }))
      .min(1)
      .max(EXPORTED_AT_ONCE)
      .describe('The newest first'),
  })
  .meta({ id: 'NameExportRow' })
export type NameExportRow = z.output<typeof nameExportRow>

export const nameImportDocument = z
  .object({
    imported: count,
    refused: z.array(z.object({ name: z.string(), code: z.string(), message: z.string() })),
    replaced: z
      .array(z.object({ name: z.string(), message: z.string() }))
      .exactOptional()
      .describe('Names that stood for something else before; counted in `imported`, too'),
  })
  .meta({ id: 'NameImportDocument' })
export type NameImportDocument = z.output<typeof nameImportDocument>
