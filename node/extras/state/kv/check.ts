import * as kv from '../../../../consensus/kv/index.ts'
import { kairos, type Advice } from '../../../../protocols/shared/advice.ts'
import { encodeShared } from '../../../../protocols/shared/dag-cbor.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { ERRORS, HINTS } from './errors.ts'

/** Nesting multiplies the operations that etcd's rule allows, so their total has a limit too. */
const MAX_TOTAL_OPERATIONS = 4096

/** An error whose message is the meaning of its code, unless a more exact one is given. */
export function kvError(
  code: string,
  message = ERRORS[code]!.meaning,
  hint: string | Advice | undefined = HINTS[code],
): CodedError {
  return new CodedError(code, message, { hint })
}

export function compactedError(compactRevision: number): CodedError {
  const hint = 'read the present keys again, and continue from the revision of that answer'
  return kvError('E_KV_COMPACTED', `the history before revision ${compactRevision} has been compacted`, hint)
}

/** Removes the fields that are undefined, which dag-cbor cannot encode. */
export function defined<T>(value: T): T {
  if (Array.isArray(value)) return value.map(defined) as T
  if (value === null || typeof value !== 'object' || value instanceof Uint8Array) return value
  const copy = {} as T
  for (const name in value) if (value[name] !== undefined) copy[name] = defined(value[name])
  return copy
}

/** Checks everything that does not depend on the state, with etcd's rules. */
export function checkRequest(request: kv.Request): void {
  if (request.type === 'txn' && !leavesOf(request).drop(MAX_TOTAL_OPERATIONS).next().done)
    throw kvError('E_KV_TOO_MANY_OPERATIONS')
  if (isOperation(request)) checkOperation(request, kv.MAX_OPERATIONS)
  if (request.type === 'txn') changesOf([request])
  if ('ttl' in request && (request.ttl ?? 0) > kv.MAX_TTL_SECONDS) throw kvError('E_KV_TTL_TOO_LARGE')
  const [issue] = kv.parseRequest(request).error?.issues ?? []
  if (issue !== undefined) throw new CodedError('E_INVALID_INPUT', `${issue.path.join('.')}: ${issue.message}`)
}

export function encodeRequest(request: object): Uint8Array {
  const body = encodeShared(defined(request))
  checkSize('request', body, kv.MAX_REQUEST_BYTES)
  return body
}

export function isOperation(request: { type: string }): request is kv.Operation {
  const { type } = request
  return type === 'range' || type === 'put' || type === 'deleteRange' || type === 'txn'
}

/** Lists the comparisons and the simple operations of all branches. */
export function* leavesOf(
  operation: kv.Operation,
  depth = 1,
): Generator<Exclude<kv.Operation, { type: 'txn' }> | ({ type: 'compare' } & kv.Compare)> {
  if (operation.type !== 'txn') return yield operation
  if (depth > kv.MAX_NESTING) throw kvError('E_KV_TOO_MANY_OPERATIONS')
  for (const compare of operation.compare) yield { ...compare, type: 'compare' }
  for (const inner of [...operation.success, ...operation.failure]) yield* leavesOf(inner, depth + 1)
}

function checkOperation(operation: kv.Operation, allowed: number): void {
  if (operation.type === 'txn') {
    const { compare, success, failure } = operation
    const count = Math.max(compare.length, success.length, failure.length)
    if (count > allowed) throw kvError('E_KV_TOO_MANY_OPERATIONS')
    compare.forEach(checkRange)
    for (const inner of [...success, ...failure]) checkOperation(inner, allowed - count)
    return
  }
  if (operation.type === 'put') checkPut(operation)
  else checkRange(operation)
}

function checkPut({ key, value, lease, ignoreValue, ignoreLease }: kv.PutRequest): void {
  if (key.length === 0) throw kvError('E_KV_EMPTY_KEY')
  checkSize('key', key, kv.MAX_KEY_BYTES)
  checkSize('value', value, kv.MAX_VALUE_BYTES)
  if (ignoreValue && value?.length) throw kvError('E_KV_VALUE_PROVIDED')
  if (ignoreLease && lease) throw kvError('E_KV_LEASE_PROVIDED')
}

export function checkRange({ key, rangeEnd }: kv.KeyRange): void {
  if (key.length === 0) throw kvError('E_KV_EMPTY_KEY')
  for (const bound of [key, rangeEnd]) checkSize('key', bound, kv.MAX_KEY_BYTES, 1)
}

function checkSize(what: string, bytes: Uint8Array | undefined, limit: number, slack = 0): void {
  if (bytes === undefined || bytes.length <= limit + slack) return
  const hint = what === 'key' ? undefined : `store large data with ${kairos('add')}, and put its CID`
  throw kvError('E_KV_TOO_LARGE', `the ${what} has ${bytes.length} bytes, and the limit is ${limit}`, hint)
}

/**
 * Refuses operations of which two could change the same key. Deletions may overlap, and so may the two branches. We accept
 * the two cases that etcd accepts: a deletion without an end, and one in a nested transaction after another's put.
 */
function changesOf(operations: readonly kv.Operation[]): { puts: Set<string>; deletions: kv.Span[] } {
  const puts = new Set<string>()
  const spans = operations.filter((operation) => operation.type === 'deleteRange').map(kv.spanOf)
  const deletions = spans.filter(({ to }) => to !== undefined)
  const addPut = (key: string): void => {
    if (puts.has(key) || deletions.some((span) => kv.isWithin(span, key))) throw kvError('E_KV_DUPLICATE_KEY')
    puts.add(key)
  }
  for (const operation of operations) {
    if (operation.type !== 'txn') continue
    const [success, failure] = [changesOf(operation.success), changesOf(operation.failure)]
    success.puts.union(failure.puts).forEach(addPut)
    deletions.push(...success.deletions, ...failure.deletions)
  }
  for (const operation of operations) if (operation.type === 'put') addPut(keyOf(operation.key))
  return { puts, deletions }
}
