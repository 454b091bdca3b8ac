import { keyOf } from '../../protocols/shared/key-of.ts'
import { spanOf } from './keys.ts'
import { MAX_KEPT_BYTES, MAX_TOUCHED_KEYS } from './limits.ts'
import type { Compare, KeyRange, LeaseId, Operation, PutRequest, RangeRequest } from './types.ts'
import { sizeOf, type KeyRecord, type KeyView, type LeaseRecord } from './view.ts'
import { Refusal, type KeyWriter } from './writer.ts'

/**
 * What an operation did, with the state right after it. Only the node that answers the client reads ranges and values
 * from that state, so the other members do not pay for them.
 */
export type Step = { readonly view: KeyView } & (
  | { readonly type: 'range'; readonly request: RangeRequest }
  | {
      readonly type: 'put' | 'deleteRange'
      readonly wantsPrevious: boolean
      /** The keys that were replaced or deleted, and their number. */
      readonly previous: Iterable<Found>
      readonly count: number
    }
  | { readonly type: 'txn'; readonly succeeded: boolean; readonly steps: readonly Step[] }
)

export type Found = readonly [key: string, record: KeyRecord]

const NO_VALUE = new Uint8Array(0)
const ABSENT: KeyRecord = [0, 0, 0, '', 0, NO_VALUE]
/** Comparing a value counts as visiting one more key for each this many bytes. */
const BYTES_PER_VISIT = 4096

/** Runs one request's operations by etcd's rules. All comparisons, also nested ones, see the state before the request. */
export class Transaction {
  readonly #before: KeyView
  readonly #writer: KeyWriter | undefined
  readonly #subject: string | undefined
  #visited = 0
  #deleted = 0
  #keptBytes = 0

  /** @param writer - may be omitted if no branch writes */
  constructor(before: KeyView, writer?: KeyWriter, subject?: string) {
    this.#before = before
    this.#writer = writer
    this.#subject = subject
  }

  get #view(): KeyView {
    return this.#writer?.view ?? this.#before
  }

  /** @throws {Refusal} */
  run(operation: Operation, isInner = false): Step {
    const { type } = operation
    if (type === 'range') {
      // etcd takes a negative revision for the present one, but not in a transaction.
      checkRevision(this.#before, Math.max(operation.revision ?? 0, isInner ? -Infinity : 0))
      return { type, request: operation, view: this.#view }
    }
    if (type === 'txn') {
      const succeeded = operation.compare.every((compare) => this.#holds(compare))
      const steps = (succeeded ? operation.success : operation.failure).map((inner) => this.run(inner, true))
      return { type, succeeded, steps, view: this.#view }
    }
    const wantsPrevious = operation.prevKv === true
    if (type === 'deleteRange') return { type, wantsPrevious, ...this.#delete(operation), view: this.#view }
    const previous = this.#put(operation)
    return { type, wantsPrevious, previous, count: previous.length, view: this.#view }
  }

  #put(request: PutRequest): Found[] {
    const { ignoreValue, ignoreLease, ttl, lease = '' } = request
    const [writer, view, key] = [this.#writer!, this.#writer!.present, keyOf(request.key)]
    const old = ignoreValue || ignoreLease ? view.record(key) : ABSENT
    if (old === undefined) throw new Refusal('E_KV_KEY_NOT_FOUND')
    if (lease !== '') ownLease(view, lease, this.#subject)
    if (ignoreValue) this.#keptBytes += sizeOf(old)
    if (this.#keptBytes > MAX_KEPT_BYTES) throw new Refusal('E_KV_TOO_LARGE')
    if (ignoreValue) writer.work += Math.floor(sizeOf(old) / BYTES_PER_VISIT)
    const value = ignoreValue ? view.value(old) : (request.value ?? NO_VALUE)
    const keptExpiry = ignoreLease ? old[4] : 0
    const expires = ttl === undefined ? keptExpiry : writer.draft.time + ttl * 1000
    const replaced = writer.put(key, value, ignoreLease ? old[3] : lease, expires)
    return replaced === undefined ? [] : [[key, replaced]]
  }

  #delete(request: KeyRange): { previous: Iterable<Found>; count: number } {
    const [writer, view, span] = [this.#writer!, this.#view, spanOf(request)]
    const count = view.count(span)
    if (this.#deleted + count <= writer.limits.deletedAtOnce) {
      this.#deleted += count
      for (const [key, record] of view.records(span)) writer.delete(key, record)
    } else if (writer.limits.hidesKeys) writer.hide(span)
    else throw new Refusal('E_KV_TOO_MANY_KEYS')
    return { previous: { [Symbol.iterator]: () => view.records(span) }, count }
  }

  #holds(compare: Compare): boolean {
    let isEmpty = true
    for (const [, record] of this.#before.records(spanOf(compare))) {
      isEmpty = false
      this.#visit(1)
      if (this.#visited > MAX_TOUCHED_KEYS) throw new Refusal('E_KV_TOO_MANY_KEYS')
      if (!this.#holdsFor(compare, record)) return false
    }
    // No comparison of a value holds for a missing key, not even `notEqual`.
    return !isEmpty || (compare.target !== 'value' && this.#holdsFor(compare, ABSENT))
  }

  #visit(keys: number): void {
    this.#visited += keys
    if (this.#writer !== undefined) this.#writer.work += keys
  }

  #holdsFor(compare: Compare, record: KeyRecord): boolean {
    const order = this.#order(compare, record)
    return { equal: order === 0, notEqual: order !== 0, greater: order > 0, less: order < 0 }[compare.result]
  }

  #order(compare: Compare, record: KeyRecord): number {
    const [create, mod, version, lease] = record
    if (compare.target === 'lease') return Number(signed(lease) - signed(compare.lease))
    if (compare.target !== 'value') return { create, mod, version }[compare.target] - compare.number
    const value = this.#before.value(record)
    this.#visit(Math.floor(value.length / BYTES_PER_VISIT))
    return Buffer.compare(value, compare.value)
  }
}

function signed(lease: LeaseId): bigint {
  return BigInt.asIntN(64, BigInt(`0x0${lease}`))
}

function checkRevision({ meta }: KeyView, revision: number): void {
  if (revision > meta.revision) throw new Refusal('E_KV_FUTURE_REVISION')
  if (revision !== 0 && revision < meta.compacted) throw new Refusal('E_KV_COMPACTED')
}

/**
 * @param subject - of the caller's token. A caller without one may use every lease.
 * @throws {Refusal} unless the lease exists and the subject may use it
 */
export function ownLease(view: KeyView, id: LeaseId, subject: string | undefined): LeaseRecord {
  const lease = view.lease(id)
  if (lease === undefined) throw new Refusal('E_KV_LEASE_NOT_FOUND')
  if (subject !== undefined && subject !== lease[1]) throw new Refusal('E_KV_LEASE_FOREIGN')
  return lease
}
