import { z } from 'zod'
import { MAX_ADVANCED_REVISION } from '../../../../consensus/kv/index.ts'
import { defineRoute } from '../../../base/http/route.ts'
import { count, nothing, stale, staleMark } from '../../../base/http/shapes.ts'
import { needsOf, READ, resourceOf, WRITE } from './rights.ts'
import * as shape from './schemas.ts'
import { Translator } from './translate.ts'

const { encoding, flag, leaseId, revision } = shape
const reading = { method: 'GET', policy: 'read', action: READ } as const
/** JSON may take six characters for one byte of a value. */
const maxBodyBytes = 10_485_760
/** Applications write keys too often for the journal. */
const writing = { method: 'POST', policy: 'admin', action: WRITE, isUnnoted: true, maxBodyBytes } as const
const anyKey = { resources: () => [] }
const expected = {
  was: z.string().nullable().exactOptional().describe('Only if the key has this value; null if it must not exist'),
  ifRevision: revision.exactOptional().describe('Only if the key was last changed at this revision'),
}

export const putKey = defineRoute({
  ...writing,
  path: '/api/v1/kv/put',
  waitsFor: 'the cell to agree',
  summary: 'Sets the value of a key.',
  params: z.strictObject({ ...shape.putFields, ...expected, encoding }),
  resources(params) {
    const json = new Translator(params)
    return needsOf(json.conditional(json.put({ ...params, value: '' }), params))
  },
  answers: { document: shape.putDocument },
})

export const getKey = defineRoute({
  ...reading,
  path: '/api/v1/kv/get',
  summary: 'Reads one key.',
  params: z.strictObject({
    key: shape.key,
    revision: shape.listFields.revision,
    cell: z.string().max(64).exactOptional().describe('Read a key under shared/ of this cell, with a proof'),
    encoding,
    stale,
  }),
  resources: (params) => [resourceOf(new Translator(params).keys(params))],
  answers: { document: shape.entry.extend({ revision: count, stale: staleMark }) },
})

export const listKeys = defineRoute({
  ...reading,
  path: '/api/v1/kv/list',
  summary: 'Reads a range of keys.',
  params: z.strictObject({ ...shape.listFields, encoding, stale }),
  resources: (params) => needsOf(new Translator(params).list(params)),
  answers: { document: shape.listDocument.extend({ stale: staleMark }) },
})

export const deleteKeys = defineRoute({
  ...writing,
  path: '/api/v1/kv/delete',
  waitsFor: 'the cell to agree',
  summary: 'Deletes a key or a range of keys.',
  params: z.strictObject({ ...shape.deleteFields, ...expected, encoding }),
  resources(params) {
    const json = new Translator(params)
    return needsOf(json.conditional(json.delete(params), params))
  },
  answers: { document: shape.deleteDocument },
})

export const runTransaction = defineRoute({
  ...writing,
  // A transaction may only read. `resources` adds the right to write where it is needed.
  action: READ,
  path: '/api/v1/kv/txn',
  waitsFor: 'the cell to agree',
  summary: 'Compares keys, and then runs one of two lists of operations atomically.',
  params: shape.transaction.extend({ encoding }),
  resources: (params) => needsOf(new Translator(params).txn(params)),
  answers: { document: shape.txnDocument },
})

export const watchKeys = defineRoute({
  ...reading,
  path: '/api/v1/kv/watch',
  summary: 'Streams the changes of keys, without gaps.',
  params: z.strictObject({
    ...shape.selection,
    from: z.int().min(1).exactOptional().describe('The first revision to report; the default is the next one'),
    present: flag('Begin with the present keys; ignored if `from` is given'),
    previous: flag('Add the entry that each change replaced'),
    only: z.enum(['put', 'delete']).exactOptional().describe('Report only this kind of change'),
    encoding,
  }),
  resources: (params) => [resourceOf(new Translator(params).keys(params, true))],
  answers: { rows: shape.watchRow },
  live: {
    resume: (row: shape.WatchRow) => (row.more ? undefined : { from: row.revision + 1 }),
    isMarker: (row: shape.WatchRow) => row.type === 'progress',
  },
})

export const compactKeys = defineRoute({
  method: 'POST',
  policy: 'admin',
  action: WRITE,
  path: '/api/v1/kv/compact',
  waitsFor: 'the cell to agree',
  summary: 'Discards the history before a revision.',
  subject: ['revision'],
  params: z.strictObject({ revision: z.int().min(1).describe('The oldest revision to keep') }),
  answers: { document: z.object({ revision: count, compactRevision: count }) },
})

export const advanceKeys = defineRoute({
  method: 'POST',
  policy: 'admin',
  action: WRITE,
  path: '/api/v1/kv/advance',
  summary: 'Moves a store that is behind a revision past it, and discards its history.',
  subject: ['revision'],
  params: z.strictObject({
    revision: z.int().min(1).max(MAX_ADVANCED_REVISION).describe('The last revision that clients have seen elsewhere'),
  }),
  answers: { document: z.object({ revision: count }) },
})

export const defragmentKeys = defineRoute({
  method: 'POST',
  policy: 'admin',
  action: WRITE,
  path: '/api/v1/kv/defrag',
  summary: 'Frees the disk space of deleted keys and compacted history on this node.',
  params: nothing,
  answers: { document: z.object({ bytesBefore: count, bytes: count }) },
})

export const showKeyStatus = defineRoute({
  ...reading,
  ...anyKey,
  path: '/api/v1/kv/status',
  summary: 'The revision and the size of the store, as this node has it.',
  params: nothing,
  answers: { document: shape.statusDocument },
})

export const grantLease = defineRoute({
  ...writing,
  ...anyKey,
  path: '/api/v1/kv/lease/grant',
  waitsFor: 'the cell to agree',
  summary: 'Creates a lease.',
  params: z.strictObject({ ttl: z.int().min(1).max(9e9).describe('Seconds, at least 2'), id: leaseId.exactOptional() }),
  answers: { document: shape.leaseDocument },
})

export const renewLease = defineRoute({
  ...writing,
  ...anyKey,
  path: '/api/v1/kv/lease/renew',
  summary: 'Gives a lease its whole TTL again.',
  params: z.strictObject({ id: leaseId }),
  answers: { document: shape.leaseDocument },
})

export const revokeLease = defineRoute({
  ...writing,
  ...anyKey,
  path: '/api/v1/kv/lease/revoke',
  waitsFor: 'the cell to agree',
  summary: 'Ends a lease and deletes its keys.',
  params: z.strictObject({ id: leaseId }),
  answers: { document: z.object({ id: z.string(), revision: count }) },
})

export const getLease = defineRoute({
  ...reading,
  ...anyKey,
  path: '/api/v1/kv/lease/get',
  summary: 'The remaining time of a lease, and its keys.',
  params: z.strictObject({ id: leaseId, encoding }),
  answers: { document: shape.leaseDocument },
})

export const listLeases = defineRoute({
  ...reading,
  ...anyKey,
  path: '/api/v1/kv/lease/list',
  summary: 'The ids of the leases that the caller may use.',
  params: nothing,
  answers: { document: z.object({ leases: z.array(z.string()) }) },
})
