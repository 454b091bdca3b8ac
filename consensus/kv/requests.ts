import { z } from 'zod'
import { decodeBounded } from '../../protocols/shared/codec.ts'
import { bytes } from '../../protocols/shared/fields.ts'
import { parserOf } from '../../protocols/shared/schema-parser.ts'
import { LIMITS, LIMITS_V5, MAX_KEY_BYTES, MAX_OPERATIONS, MAX_TTL_SECONDS, type Limits } from './limits.ts'
import type { Request } from './types.ts'

type Parse = (value: unknown) => z.ZodSafeParseResult<unknown>
/** The schemas are built on first use, because most nodes never need them. */
const parsers = new Map<number, Parse>()

/** Checks the shape and the sizes of a request. */
export function parseRequest(value: unknown, { valueBytes }: Limits = LIMITS): z.ZodSafeParseResult<Request> {
  if (!parsers.has(valueBytes)) parsers.set(valueBytes, requestParser(valueBytes))
  return parsers.get(valueBytes)!(value) as z.ZodSafeParseResult<Request>
}

/** @returns undefined for bytes that are no request within these limits */
export function decodeRequest(body: Uint8Array, limits: Limits): Request | undefined {
  if (body.length > limits.requestBytes) return undefined
  try {
    const request = parseRequest(decodeBounded('kv request', body, true), limits).data
    return limits === LIMITS_V5 && request?.type === 'checkpoint' ? undefined : request
  } catch {
    return undefined
  }
}

function requestParser(valueBytes: number): Parse {
  const of = <Shape extends z.ZodRawShape>(type: string, shape: Shape) =>
    z.strictObject({ type: z.literal(type), ...shape })
  const [flag, number] = [z.boolean().optional(), z.int().optional()]
  const id = z.string().regex(/^(?!0{16})[0-9a-f]{16}$/)
  const lease = z.union([z.literal(''), id])
  const ttl = z.int().min(1).max(MAX_TTL_SECONDS)
  const value = bytes(0, valueBytes)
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
    of('checkpoint', { id, renewed: z.int(), remainingMs: z.int().min(0) }),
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
