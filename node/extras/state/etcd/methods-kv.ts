import type * as kv from '../../../../consensus/kv/index.ts'
import type { Backend, UnaryMethods } from './backend.ts'
import type { Compare, RequestOp, TxnRequest } from './messages.ts'
import { LongList } from './protobuf.ts'
import { etcdError } from './status.ts'

const EMPTY = new Uint8Array(0)

export function kvMethods({
  keys,
  header,
}: Backend): UnaryMethods<'Range' | 'Put' | 'DeleteRange' | 'Txn' | 'Compact'> {
  const headed = <T extends { revision: number }>(answer: T) => ({ ...answer, header: header(answer.revision) })
  return {
    Range: async (request, caller) =>
      headed(withLongList(await keys.withListings(caller, { type: 'range', ...rangeOf(request) }))),
    Put: async (request, caller) => headed(await keys.put(caller, { key: EMPTY, ...request })),
    DeleteRange: async (request, caller) =>
      headed(withLongList(await keys.withListings(caller, { type: 'deleteRange', key: EMPTY, ...request }))),
    async Txn(request, caller) {
      const answer = await keys.withListings(caller, { type: 'txn', ...txnOf(request) })
      return headed({ ...answer, isLong: hasListing(answer), responses: answer.responses.map(responseOpOf) })
    },
    Compact: async ({ revision = 0 }, caller) => headed(await keys.compact(caller, revision)),
  }
}

type Answer = kv.RangeResponse | kv.DeleteRangeResponse | kv.PutResponse | kv.TxnResponse

/** The router sends an answer in pieces if it has `isLong`. */
function withLongList(answer: Answer): { revision: number; isLong?: true } {
  if (!('listing' in answer)) return answer
  return { ...answer, isLong: true, ['kvs' in answer ? 'kvs' : 'prevKvs']: new LongList(answer.listing) }
}

function hasListing(answer: Answer): boolean {
  return 'responses' in answer ? answer.responses.some(hasListing) : 'listing' in answer
}

function rangeOf(request: Partial<kv.RangeRequest>): kv.RangeRequest {
  return { key: EMPTY, sortOrder: 'none', ...request }
}

function txnOf({ compare, success, failure }: TxnRequest): kv.TxnRequest {
  return { compare: compare.map(compareOf), success: success.map(operationOf), failure: failure.map(operationOf) }
}

function compareOf(compare: Compare): kv.Compare {
  const { key = EMPTY, rangeEnd = EMPTY, result = 'equal', target = 'version' } = compare
  const common = { key, rangeEnd, result }
  if (target === 'value') return { ...common, target, value: compare.value ?? EMPTY }
  if (target === 'lease') return { ...common, target, lease: compare.lease ?? '' }
  return { ...common, target, number: compare[target] ?? 0 }
}

function operationOf({ range, put, deleteRange, txn }: RequestOp): kv.Operation {
  if (range !== undefined) return { type: 'range', ...rangeOf(range) }
  if (put !== undefined) return { type: 'put', key: EMPTY, ...put }
  if (deleteRange !== undefined) return { type: 'deleteRange', key: EMPTY, ...deleteRange }
  if (txn !== undefined) return { type: 'txn', ...txnOf(txn) }
  // This is etcd's answer to an operation without a request.
  throw etcdError('E_KV_KEY_NOT_FOUND')
}

/** As in etcd, the header of an inner answer has only the revision, and that of an inner transaction is empty. */
function responseOpOf(answer: kv.OperationResponse): object {
  if (answer.type !== 'txn')
    return { [answer.type]: { ...withLongList(answer), header: { revision: answer.revision } } }
  return { txn: { header: {}, succeeded: answer.succeeded, responses: answer.responses.map(responseOpOf) } }
}
