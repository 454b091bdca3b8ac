import type { z } from 'zod'
import { decodeBounded } from '../../../protocols/shared/codec.ts'
import { encode } from '../../../protocols/shared/dag-cbor.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { parserOf } from '../../../protocols/shared/schema-parser.ts'
import { isForPeersOnly } from '../../base/http/peer-route.ts'
import type { Route } from '../../base/http/route.ts'

const parsers = new WeakMap<z.ZodType, ReturnType<typeof parserOf>>()

export const keyOf = ({ method, path }: Route): string => `${method} ${path}`

export function encodeBody(route: Route, value: unknown): Uint8Array {
  return isForPeersOnly(route) ? encode(value) : new TextEncoder().encode(JSON.stringify(value))
}

/** @throws {CodedError} E_FRAME_MALFORMED */
export function decodeBody(route: Route, bytes: Uint8Array): unknown {
  if (isForPeersOnly(route)) return decodeBounded(route.path, bytes)
  try {
    return JSON.parse(new TextDecoder().decode(bytes))
  } catch (cause) {
    throw new CodedError('E_FRAME_MALFORMED', `${route.path}: not JSON`, { cause })
  }
}

/** Returns a document or a row that fits the route's schema, or a chunk as it is. @throws {CodedError} E_FRAME_* */
export function decodeAnswer(route: Route, bytes: Uint8Array): unknown {
  const schema = route.answers.document ?? route.answers.rows
  if (schema === undefined) return bytes
  if (!parsers.has(schema)) parsers.set(schema, parserOf(schema))
  const parsed = parsers.get(schema)!(decodeBody(route, bytes))
  if (parsed.success) return parsed.data
  const [issue] = parsed.error.issues
  throw new CodedError('E_FRAME_SCHEMA', `the answer of ${route.path}: ${issue?.path.join('.')} ${issue?.message}`)
}
