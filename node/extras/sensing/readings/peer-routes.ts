import { z } from 'zod'
import { MAX_KEEP_S } from '../../../../protocols/readings/limits.ts'
import { MAX_SERIES, MAX_SERIES_BYTES } from '../../../../protocols/readings/series.ts'
import { bytes } from '../../../../protocols/shared/fields.ts'
import { definePeerRoute } from '../../../base/http/peer-route.ts'
import type { DocumentOf, ParamsOf } from '../../../base/http/route.ts'

const MAX_BLOCK_BYTES = 1_048_576
/** One commit carries at most so many segments, with so many bytes in all. */
export const MAX_COMMIT_SEGMENTS = 8
export const MAX_COMMIT_BYTES = 1_572_864
/** A site with a larger backlog hands it in before it answers `open`. */
export const MAX_OPEN_READINGS = 262_144
const MAX_OPEN_SERIES_BYTES = 16 * MAX_OPEN_READINGS + MAX_SERIES * MAX_SERIES_BYTES
const MAX_RECORDS = 16_384

const whole = z.int().min(0)
const signal = z.string().regex(/^[a-z0-9][a-z0-9._-]{0,63}$/)
const cid = z.string().regex(/^baf[ky]rei[a-z2-7]{52}$/)
const segment = z.strictObject({
  bytes: bytes(1, MAX_BLOCK_BYTES),
  isImported: z.boolean(),
  isRepeat: z.boolean(),
  /** The small segment of series that this one includes and replaces. */
  merges: cid.exactOptional(),
})

const span = z.strictObject({ signal, fromUs: whole, toUs: whole })

/** A commit names the root that it replaces, so it takes effect at most once however often it is sent. */
const ofSites = { from: 'cell', need: ['signal.keep'], isRepeatable: true } as const
const ofReaders = {
  from: 'mesh',
  need: ['readings.read', 'signal.keep'],
  isRepeatable: true,
  maxAnswerBytes: MAX_OPEN_SERIES_BYTES + 1024,
} as const
const toSites = { ...ofReaders, need: ['readings.read'], needToAnswer: ['signal.keep'] } as const

export const signals = definePeerRoute({
  ...ofReaders,
  name: 'readings/signals',
  summary: 'Lists the signals whose records the caller may read, so that it need not name one of its own.',
  params: z.strictObject({}),
  answers: { document: z.array(signal).max(MAX_RECORDS) },
})

export const roots = definePeerRoute({
  ...ofReaders,
  name: 'readings/roots',
  summary: 'Lists the roots of the records that the caller may read, or their amendments, with the caller’s own first.',
  params: z.strictObject({ signal: signal.nullable() }),
  answers: { document: z.strictObject({ cids: z.array(cid).max(MAX_RECORDS), isStale: z.boolean() }) },
})

export const block = definePeerRoute({
  ...ofReaders,
  name: 'readings/block',
  summary: 'Returns a block of a record. A site may always fetch those of its own.',
  params: z.strictObject({ cid }),
  answers: { document: bytes(1, MAX_BLOCK_BYTES) },
})

export const head = definePeerRoute({
  ...ofSites,
  name: 'readings/head',
  summary: 'Returns the newest root of the caller’s record, the cell’s time and the caller’s allowance.',
  params: z.strictObject({ signal }),
  answers: {
    document: z.strictObject({ root: cid.nullable(), nowMs: whole, usedBytes: whole, allowedBytes: whole.nullable() }),
  },
})

export const commit = definePeerRoute({
  ...ofSites,
  name: 'readings/commit',
  maxBytes: 2_097_152,
  summary: 'Adds segments to the caller’s record, under a root that the caller has signed.',
  params: z.strictObject({ root: bytes(1, 262_144), segments: z.array(segment).max(MAX_COMMIT_SEGMENTS) }),
  answers: { document: z.null() },
})

export const lengthen = definePeerRoute({
  ...ofSites,
  name: 'readings/lengthen',
  summary: 'Keeps some segments of the caller’s record for longer, and says where to go on.',
  params: z.strictObject({ signal, keepS: z.number().min(1).max(MAX_KEEP_S), fromUs: whole }),
  answers: { document: z.strictObject({ segments: whole, nextUs: whole.nullable() }) },
})

export const erased = definePeerRoute({
  ...ofSites,
  name: 'readings/erased',
  summary: 'Ends an erasure, once the caller has applied it to its backlog.',
  params: z.strictObject({ signal, atMs: whole, readings: whole.max(2 ** 40) }),
  answers: { document: z.null() },
})

export const open = definePeerRoute({
  ...toSites,
  name: 'readings/open',
  summary: 'Returns a site’s backlog in a span, as all times and then all values in little-endian doubles.',
  params: span,
  answers: { document: bytes(0, 16 * MAX_OPEN_READINGS) },
})

export const openSeries = definePeerRoute({
  ...toSites,
  name: 'readings/open-series',
  summary: 'Returns a backlog that has series, after a line with the JSON list of `[name, rows]`.',
  params: span,
  answers: { document: bytes(0, MAX_OPEN_SERIES_BYTES) },
})

export const handIn = definePeerRoute({
  ...toSites,
  name: 'readings/hand-in',
  summary: 'Has a site hand its backlog to its cell.',
  params: z.strictObject({ signal }),
  answers: { document: z.null() },
})

export const ROUTES = {
  signals,
  roots,
  block,
  head,
  commit,
  lengthen,
  erased,
  open,
  'open-series': openSeries,
  'hand-in': handIn,
}
export type Op = keyof typeof ROUTES
type ParamsBy<Of extends Op> = Of extends 'signals' ? unknown : ParamsOf<(typeof ROUTES)[Of]>
export type RequestOf<Of extends Op> = { [One in Op]: { op: One } & ParamsBy<One> }[Of]
export type Answers = { [Of in Op]: DocumentOf<(typeof ROUTES)[Of]> }
