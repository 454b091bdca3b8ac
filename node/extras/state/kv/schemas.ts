import { z } from 'zod'
import { count, isoTime } from '../../../base/http/shapes.ts'

export const encoding = z
  .enum(['utf8', 'base64'])
  .exactOptional()
  .describe('How all keys and values of the call are written; the default is utf8')
export const key = z.string().max(1400).describe('The key, at most 1 KiB')
export const revision = z.int().min(0)
export const leaseId = z
  .string()
  .regex(/^[0-9a-fA-F]{1,16}$/, 'must be up to 16 hexadecimal digits')
  .describe('The id of a lease')
export const flag = (text: string) => z.boolean().exactOptional().describe(text)

/** The three ways to name keys. */
export const selection = {
  key: key.exactOptional(),
  prefix: key.exactOptional().describe('All keys that begin with this'),
  end: key
    .exactOptional()
    .describe('With `key`: all keys from `key` up to this one, which is excluded; empty for no end'),
}

export const putFields = {
  key,
  value: z.string().describe('The value, at most 1.5 MiB'),
  lease: leaseId.exactOptional().describe('Delete the key when this lease ends'),
  ttl: z.int().min(1).max(9e9).exactOptional().describe('Delete the key after this many seconds'),
  previous: flag('Return the entry that was replaced'),
}

export const listFields = {
  ...selection,
  after: key.exactOptional().describe('Begin after this key'),
  limit: z.int().min(1).max(10_000).exactOptional().describe('The most entries to return; the default is 1000'),
  revision: revision.exactOptional().describe('Read the keys as they were at this revision'),
  sortBy: z.enum(['key', 'version', 'create', 'mod', 'value']).exactOptional().describe('What to sort by'),
  descending: flag('Reverse the order'),
  keysOnly: flag('Leave out the values'),
  countOnly: flag('Return only the count'),
  minModRevision: revision.exactOptional(),
  maxModRevision: revision.exactOptional(),
  minCreateRevision: revision.exactOptional(),
  maxCreateRevision: revision.exactOptional(),
}

export const deleteFields = { ...selection, previous: flag('Return the deleted entries') }

const comparison = z
  .strictObject({
    ...selection,
    is: z.enum(['equal', 'greater', 'less', 'notEqual']).exactOptional().describe('The default is equal'),
    value: z.string().exactOptional(),
    version: revision.exactOptional().describe('0 for a key that does not exist'),
    createRevision: revision.exactOptional(),
    modRevision: revision.exactOptional(),
    lease: leaseId.exactOptional(),
  })
  .describe('Compares keys with one of value, version, createRevision, modRevision and lease')

const operation = z
  .strictObject({
    put: z.strictObject(putFields).exactOptional(),
    get: z.strictObject(listFields).exactOptional(),
    delete: z.strictObject(deleteFields).exactOptional(),
    txn: z.record(z.string(), z.unknown()).exactOptional().describe('A nested transaction'),
  })
  .describe('One of put, get, delete and txn')

export const transaction = z.strictObject({
  compare: z.array(comparison).max(128).exactOptional(),
  success: z.array(operation).max(128).exactOptional().describe('Runs if all comparisons hold'),
  failure: z.array(operation).max(128).exactOptional().describe('Runs otherwise'),
})

export const entry = z
  .object({
    key: z.string(),
    value: z.string(),
    encoding: z.literal('base64').exactOptional().describe('Present if it was asked for, or if the entry is not UTF-8'),
    createRevision: count,
    modRevision: count,
    version: count.describe('How often the key was put since it was created'),
    lease: z.string().exactOptional(),
    expires: isoTime.exactOptional(),
  })
  .meta({ id: 'KeyEntry' })
export type Entry = z.output<typeof entry>

export const putDocument = z.object({ revision: count, previous: entry.exactOptional() })
export const listDocument = z.object({
  revision: count,
  entries: z.array(entry),
  count: count.describe('The keys in the range, whatever the limit and the filters'),
  more: z.boolean(),
})
export const deleteDocument = z.object({ revision: count, deleted: count, previous: z.array(entry) })
export const txnDocument = z.object({
  revision: count,
  succeeded: z.boolean(),
  results: z.array(z.record(z.string(), z.unknown())).describe('For each operation, its answer under its name'),
})

export const watchRow = z
  .object({
    ...entry.partial().shape,
    type: z.enum(['present', 'put', 'delete', 'progress']),
    revision: count,
    previous: entry.exactOptional(),
    more: z
      .literal(true)
      .exactOptional()
      .describe('More rows of this revision follow, so do not resume after this one'),
  })
  .meta({ id: 'KeyChange' })
export type WatchRow = z.output<typeof watchRow>

export const leaseDocument = z
  .object({
    id: z.string(),
    ttl: count.describe('The remaining seconds'),
    grantedTtl: count,
    keys: z.array(z.string()),
  })
  .meta({ id: 'Lease' })

export const statusDocument = z.object({
  revision: count,
  compactRevision: count.describe('The oldest revision that can be read; 0 before the first compaction'),
  keys: count,
  bytes: count,
  historyBytes: count,
  leases: count,
  isFull: z.boolean(),
  maxKeys: count,
  quotaBytes: count,
})
