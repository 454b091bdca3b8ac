import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { isObject } from '../../../../protocols/shared/is-object.ts'
import { errorBody, kindOf } from '../../../base/host/errors.ts'
import { findRepeatedKey } from '../../../base/http/repeats.ts'
import type { Params } from './calls.ts'
import { MAX_OPEN_CALLS } from './limits.ts'

export type Id = string | number | null

export interface Request {
  /** A notification has none, and gets no response. */
  id: Id | undefined
  method: string
  params: Params
  /** A key that an object of the message has twice. */
  repeated?: string
}

/** A request that cannot be run, with the id of its response. */
export interface Refusal {
  id: Id | undefined
  error: CodedError
}

const MAX_NAME_LENGTH = 256
/** The numbers that JSON-RPC 2.0 defines. */
const NUMBERS: Readonly<Record<string, number>> = {
  E_JSON: -32_700,
  E_RPC_REQUEST: -32_600,
  E_NO_ROUTE: -32_601,
  E_PARAMETER: -32_602,
  E_INTERNAL: -32_603,
}
const SERVER_ERROR = -32_000

/** Reads a request or a batch. It never throws. */
export function parseMessage(text: string): Request | Refusal | (Request | Refusal)[] {
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch (cause) {
    return { id: null, error: new CodedError('E_JSON', `the message is not valid JSON: ${messageOf(cause)}`) }
  }
  const repeated = findRepeatedKey(text, value)
  const read = (one: unknown): Request | Refusal =>
    repeated === undefined ? requestOf(one) : { ...requestOf(one), repeated }
  if (!Array.isArray(value)) return read(value)
  if (value.length > 0 && value.length <= MAX_OPEN_CALLS) return value.map(read)
  return invalid(null, `a batch must hold between 1 and ${MAX_OPEN_CALLS} requests`)
}

function requestOf(value: unknown): Request | Refusal {
  if (!isObject(value)) return invalid(null, 'a request must be an object')
  const { jsonrpc, id, method, params = {} } = value
  if (id !== undefined && !isId(id))
    return invalid(null, `"id" must be a number, or a string of at most ${MAX_NAME_LENGTH} characters`)
  if (jsonrpc !== '2.0') return invalid(id ?? null, 'a request must have "jsonrpc": "2.0"')
  if (typeof method !== 'string' || method.length > MAX_NAME_LENGTH)
    return invalid(id ?? null, '"method" must be the name of a method')
  if (isObject(params)) return { id, method, params }
  // Many libraries send an empty list for a call without parameters.
  if (params === null || (Array.isArray(params) && params.length === 0)) return { id, method, params: {} }
  return { id, error: new CodedError('E_PARAMETER', '"params" must be an object that names each parameter') }
}

function isId(id: unknown): id is Id {
  return id === null || Number.isFinite(id) || (typeof id === 'string' && id.length <= MAX_NAME_LENGTH)
}

function invalid(id: Id, message: string): Refusal {
  return { id, error: new CodedError('E_RPC_REQUEST', message) }
}

export function resultText(id: Id, result: unknown): string {
  return JSON.stringify({ jsonrpc: '2.0', id, result: result ?? null })
}

export function errorText(id: Id, error: unknown): string {
  const { message, ...data } = errorBody(error).error
  const code = NUMBERS[data.code] ?? SERVER_ERROR
  return JSON.stringify({
    jsonrpc: '2.0',
    id,
    error: { code, message, data: { ...data, status: kindOf(error).status } },
  })
}
