import { isUtf8 } from 'node:buffer'
import type { z } from 'zod'
import { MAX_NESTING, prefixRange } from '../../../../consensus/kv/index.ts'
import type * as kv from '../../../../consensus/kv/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { validateParams } from '../../../base/http/params.ts'
import { kvError } from './check.ts'
import { transaction, type deleteFields, type Entry, type listFields, type putFields } from './schemas.ts'

type Fields<Shape extends z.ZodRawShape> = z.output<z.ZodObject<Shape>>
type Selection = Pick<Fields<typeof deleteFields>, 'key' | 'prefix' | 'end'>
type Transaction = z.output<typeof transaction>
type Expected = { was?: string | null; ifRevision?: number }

const invalid = (message: string): CodedError => new CodedError('E_PARAMETER', message)

export function leaseOf(id: string): kv.LeaseId {
  return /^0+$/.test(id) ? '' : id.toLowerCase().padStart(16, '0')
}

/** Translates between the JSON of the routes and the requests and answers of the store. */
export class Translator {
  readonly #isBase64: boolean

  constructor({ encoding }: { encoding?: 'utf8' | 'base64' }) {
    this.#isBase64 = encoding === 'base64'
  }

  bytes(text: string): Uint8Array {
    if (!this.#isBase64) {
      if (!text.isWellFormed()) throw invalid('a key or value holds half of a surrogate pair')
      return Buffer.from(text)
    }
    const bytes = Buffer.from(text, 'base64')
    if (bytes.toString('base64') !== text) throw invalid('a key or value is not valid base64')
    return bytes
  }

  /** @param allByDefault - no key and no prefix means all keys */
  keys({ key, prefix, end }: Selection, allByDefault = false): kv.KeyRange {
    if (prefix !== undefined && (key ?? end) !== undefined) throw invalid('give either prefix, or key and end')
    if (prefix !== undefined || (allByDefault && (key ?? end) === undefined))
      return prefixRange(this.bytes(prefix ?? ''))
    if (key === undefined) throw invalid('give a key or a prefix')
    if (end === undefined) return { key: this.bytes(key) }
    const bound = (text: string): Uint8Array => (text === '' ? Uint8Array.of(0) : this.bytes(text))
    return { key: bound(key), rangeEnd: bound(end) }
  }

  put({ key, value, lease, ttl, previous }: Fields<typeof putFields>): kv.Operation {
    const [keyBytes, valueBytes] = [this.bytes(key), this.bytes(value)]
    return { type: 'put', key: keyBytes, value: valueBytes, lease: lease && leaseOf(lease), ttl, prevKv: previous }
  }

  delete(fields: Fields<typeof deleteFields>): kv.Operation {
    return { type: 'deleteRange', ...this.keys(fields), prevKv: fields.previous }
  }

  list(fields: Fields<typeof listFields>): kv.Operation & { type: 'range' } {
    const { after, limit = 1000, revision, sortBy, descending, keysOnly, countOnly } = fields
    const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = fields
    const filters = { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision }
    const sorting = { sortTarget: sortBy, sortOrder: descending ? 'descend' : 'ascend' } as const
    let keys = this.keys(fields, true)
    if (after !== undefined) {
      if (descending || (sortBy ?? 'key') !== 'key') throw invalid('after: works only in the ascending order of keys')
      keys = rangeAfter(keys, this.bytes(after))
    }
    return { type: 'range', ...keys, ...filters, ...sorting, limit, revision, keysOnly, countOnly }
  }

  /** Wraps a change in a transaction if it has conditions. */
  conditional(operation: kv.Operation, { was, ifRevision }: Expected): kv.Operation {
    if (operation.type === 'txn' || (was === undefined && ifRevision === undefined)) return operation
    if ('rangeEnd' in operation) throw invalid('was and ifRevision apply to a single key')
    const on = { key: operation.key, result: 'equal' } as const
    const compare: kv.Compare[] = []
    if (was === null) compare.push({ ...on, target: 'version', number: 0 })
    if (typeof was === 'string') compare.push({ ...on, target: 'value', value: this.bytes(was) })
    if (ifRevision !== undefined) compare.push({ ...on, target: 'mod', number: ifRevision })
    return { type: 'txn', compare, success: [operation], failure: [{ type: 'range', key: on.key, keysOnly: true }] }
  }

  txn({ compare = [], success = [], failure = [] }: Transaction, depth = 1): kv.Operation & { type: 'txn' } {
    if (depth > MAX_NESTING) throw kvError('E_KV_TOO_MANY_OPERATIONS')
    const branch = (operations: typeof success): kv.Operation[] =>
      operations.map((one) => {
        if (Object.keys(one).length !== 1) throw invalid('an operation has exactly one of put, get, delete and txn')
        if (one.txn !== undefined) return this.txn(validateParams(transaction, one.txn), depth + 1)
        return one.put ? this.put(one.put) : one.get ? this.list(one.get) : this.delete(one.delete!)
      })
    const comparisons = compare.map((one) => this.#compare(one))
    return { type: 'txn', compare: comparisons, success: branch(success), failure: branch(failure) }
  }

  #compare(fields: NonNullable<Transaction['compare']>[number]): kv.Compare {
    const { is: result = 'equal', value, version, createRevision, modRevision, lease } = fields
    if ([value, version, createRevision, modRevision, lease].filter((one) => one !== undefined).length !== 1)
      throw invalid('a comparison has exactly one of value, version, createRevision, modRevision and lease')
    const on = { ...this.keys(fields), result }
    if (value !== undefined) return { ...on, target: 'value', value: this.bytes(value) }
    if (lease !== undefined) return { ...on, target: 'lease', lease: leaseOf(lease) }
    if (version !== undefined) return { ...on, target: 'version', number: version }
    return { ...on, target: modRevision === undefined ? 'create' : 'mod', number: (modRevision ?? createRevision)! }
  }

  text(bytes: Uint8Array, isBase64 = this.#isBase64): string {
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString(isBase64 ? 'base64' : 'utf8')
  }

  readonly entry = ({ key, value, lease, expires, createRevision, modRevision, version }: kv.KeyValue): Entry => {
    const isBase64 = this.#isBase64 || !isUtf8(key) || !isUtf8(value)
    return {
      key: this.text(key, isBase64),
      value: this.text(value, isBase64),
      ...(isBase64 && { encoding: 'base64' }),
      createRevision,
      modRevision,
      version,
      ...(lease !== '' && { lease }),
      ...(expires > 0 && { expires: new Date(expires).toISOString() }),
    }
  }

  putDocument({ revision, prevKv }: kv.PutResponse) {
    return { revision, ...(prevKv && { previous: this.entry(prevKv) }) }
  }

  listDocument({ revision, kvs, count, more }: kv.RangeResponse) {
    return { revision, entries: kvs.map(this.entry), count, more }
  }

  deleteDocument({ revision, deleted, prevKvs }: kv.DeleteRangeResponse) {
    return { revision, deleted, previous: prevKvs.map(this.entry) }
  }

  txnDocument({ revision, succeeded, responses }: kv.TxnResponse) {
    const results = responses.map((one): Record<string, unknown> => {
      if (one.type === 'txn') return { txn: this.txnDocument(one) }
      if (one.type === 'range') return { get: this.listDocument(one) }
      return one.type === 'put' ? { put: this.putDocument(one) } : { delete: this.deleteDocument(one) }
    })
    return { revision, succeeded, results }
  }
}

/** The part of a range that follows a key. */
export function rangeAfter({ key, rangeEnd }: kv.KeyRange, after: Uint8Array): kv.KeyRange {
  const next = Buffer.concat([after, Uint8Array.of(0)])
  if (Buffer.compare(next, key) <= 0) return { key, rangeEnd }
  return { key: next, rangeEnd: rangeEnd ?? next }
}
