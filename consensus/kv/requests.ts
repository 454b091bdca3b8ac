import { z } from 'zod'
import { decodeBounded } from '../../protocols/shared/codec.ts'
import { bytes } from '../../protocols/shared/fields.ts'
import { parserOf } from '../../protocols/shared/schema-parser.ts'
import { MAX_KEY_BYTES, MAX_OPERATIONS, MAX_TTL_SECONDS, MAX_VALUE_BYTES } from './limits.ts'
import type { Request } from './types.ts'

let parse: ((value: unknown) => z.ZodSafeParseResult<unknown>) | undefined

/** Checks the shape and the sizes of a request. The schema is built on first use, because most nodes never need it. */
export function parseRequest(value: unknown): z.ZodSafeParseResult<Request> {
  return (parse ??= requestParser())(value) as z.ZodSafeParseResult<Request>
}

/** @returns undefined for bytes that are no request */
export function decodeRequest(body: Uint8Array): Request | undefined {
  try {
    return parseRequest(decodeBounded('kv request', body)).data
  } catch {
    return undefined
  }
}

function requestParser(): NonNullable<typeof parse> {
  const of = <Shape extends z.ZodRawShape>(type: string, shape: Shape) =>
    z.strictObject({ type: z.literal(type), ...shape })
  const [flag, number] = [z.boolean().optional(), z.int().optional()]
  const id = z.string().regex(/^(?!0{16})[0-9a-f]{16}$/)
  const lease = z.union([z.literal(''), id])
  const ttl = z.int().min(1).max(MAX_TTL_SECONDS)
  const value = bytes(0, MAX_VALUE_BYTES)
  // A bound may be one byte longer than a key, so that a page can begin right after any key.
  const keys = { key: bytes(1, MAX_KEY_BYTES + 1), rangeEnd: bytes(0, MAX_KEY_BYTES + 1).optional() }
  const compared = { ...keys, result: z.enum(['equal', 'greater', 'less', 'notEqual']) }
  const compare = z.discriminatedUnion('target', [
    z.strictObject({ ...compared, target: z.enum(['version', 'create', 'mod']), number: z.int() }),
    z.strictObject({ ...compared, target: z.literal('value'), value }),
    z.strictObject({ ...compared, target: z.literal('lease'), lease }),
  ])
  const branch: z.ZodType = z.array(z.lazy(() => z.discriminatedUnion('type', operations))).max(MAX_OPERATIONS)
  const operations = [
    of('range', {
      ...keys,
      limit: number,
      revision: number,
      sortOrder: z.enum(['none', 'ascend', 'descend']).optional(),
      sortTarget: z.enum(['key', 'version', 'create', 'mod', 'value']).optional(),
      serializable: flag,
      keysOnly: flag,
      countOnly: flag,
      minModRevision: number,
      maxModRevision: number,
      minCreateRevision: number,
      maxCreateRevision: number,
    }),
    of('put', {
      key: bytes(1, MAX_KEY_BYTES),
      value: value.optional(),
      lease: lease.optional(),
      ttl: ttl.optional(),
      prevKv: flag,
      ignoreValue: flag,
      ignoreLease: flag,
    }),
    of('deleteRange', { ...keys, prevKv: flag }),
    of('txn', { compare: z.array(compare).max(MAX_OPERATIONS), success: branch, failure: branch }),
  ] as const
  const request = z.discriminatedUnion('type', [
    ...operations,
    of('compact', { revision: z.int() }),
    of('grant', { id, ttl }),
    of('renew', { id }),
    of('revoke', { id, renewed: number }),
    of('sweep', {}),
  ])
  // Every member checks every put. Zod cannot compile the whole schema, because transactions make it recursive.
  const [parseRange, parsePut] = [parserOf(operations[0]), parserOf(operations[1])]
  return (value) => {
    const type = (value as { type?: unknown } | null | undefined)?.type
    if (type === 'put') return parsePut(value)
    return type === 'range' ? parseRange(value) : request.safeParse(value)
  }
}
