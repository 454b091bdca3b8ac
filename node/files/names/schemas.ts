import { z } from 'zod'
import { count, isoTime, names, staleMark } from '../../base/http/shapes.ts'
import { copyTotal } from '../pins/index.ts'
import { MAX_VERSIONS, NAME } from './commands.ts'

/** The schema of a name that is being set. A name that is looked up may be any text, and is then simply unknown. */
export const givenName = z
  .string()
  .regex(NAME, 'must be 1 to 64 of a–z, 0–9, ".", "_" and "-", and begin with a letter or digit')

const version = z.object({
  cid: z.string(),
  by: z.string().describe('Peer id of the node that received the request'),
  time: isoTime,
})

const follows = z
  .object({ ipns: z.string(), sequence: z.string().describe('Of its record'), seen: isoTime })
  .describe('The IPNS name that it follows, and when a record of that was last found, within the hour')

export const nameRow = z
  .object({
    name: z.string(),
    ...version.shape,
    ipns: z.string().nullable().describe('The IPNS name under which it is published'),
    follows: follows.nullable(),
    total: copyTotal.exactOptional().describe('With `sharing`: the copies of a shared name, in all cells'),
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

export const nameHistoryDocument = z
  .object({ name: z.string(), versions: z.array(version).describe('The newest first'), names, stale: staleMark })
  .meta({ id: 'NameHistoryDocument' })

/** A name in the file that `state export` writes: `type` tells it from a pin. */
export const nameExportRow = z
  .strictObject({
    type: z.literal('name'),
    name: givenName,
    versions: z
      .array(
        z.strictObject({ cid: z.string().max(256), by: z.string().max(64), time: z.iso.datetime({ offset: true }) }),
      )
      .min(1)
      .max(MAX_VERSIONS)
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
