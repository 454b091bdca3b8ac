import { setImmediate as nextTurn } from 'node:timers/promises'
import * as kv from '../../../../consensus/kv/index.ts'
import { compactedError, kvError } from './check.ts'
import { localListing } from './listing.ts'

/** A long read pauses after this many keys, so that it does not delay Raft's heartbeats. */
const KEYS_PER_TURN = 4096
/** A long value counts as one more key for each this many bytes. */
const BYTES_PER_STEP = 1024
export const MAX_ANSWER_BYTES = 268_435_456
/** Only a large deletion puts more changes into history. Its revision counts as compacted, so that memory is bounded. */
export const MAX_CHANGES = kv.MAX_HISTORY_EVENTS + kv.MAX_TOUCHED_KEYS
/** What an entry of an answer costs beside its key and value. */
export const ENTRY_BYTES = 100

/** Beyond this size an answer has listings, if its reader takes them. */
const HELD_BYTES = 8_388_608
const HELD_KEYS = 32_768
/** gRPC carries 2 GiB. A page with a limit ends before that, and says that there are more keys. */
const MAX_LISTED_BYTES = 2_130_706_432

type Found = kv.Found

/** The keys of an answer, which can be visited more than once, and their size in it. */
interface Selection {
  /** A key that a filter leaves out is undefined, so that a reader can pause among many of them. */
  readonly found: Iterable<Found | undefined>
  readonly bytes: number
  readonly more: boolean
}

/** Builds the answer to one request from the states that its operations left. */
export class Responder {
  readonly #mayList: boolean
  #bytes = 0
  #steps = 0

  constructor(mayList = false) {
    this.#mayList = mayList
  }

  async respond(step: kv.Step): Promise<kv.OperationResponse> {
    const { view, type } = step
    const { revision } = view.meta
    if (type === 'range') return { type, ...(await this.range(view, step.request)) }
    if (type === 'txn') {
      const responses: kv.OperationResponse[] = []
      for (const inner of step.steps) responses.push(await this.respond(inner))
      return { type, revision, succeeded: step.succeeded, responses }
    }
    if (type === 'put') {
      const [previous] = step.wantsPrevious ? step.previous : []
      return { type, revision, ...(previous && { prevKv: this.#keyValue(view, previous) }) }
    }
    const { kvs, ...listed } = await this.#read(view, await this.#select(step.wantsPrevious ? step.previous : []))
    return { type, revision, deleted: step.count, prevKvs: kvs, ...listed }
  }

  async range(view: kv.KeyView, request: kv.RangeRequest): Promise<kv.RangeResponse> {
    const { revision } = view.meta
    const span = kv.spanOf(request)
    if (kv.isSingle(span) && this.#bytes <= HELD_BYTES) {
      // One lookup is enough, unless the key has changed since the revision that is asked for.
      const [record, wanted] = [view.record(span.from), (request.revision ?? 0) > 0 ? request.revision! : revision]
      if (wanted >= (record?.[1] ?? revision)) {
        const found: Found[] = record && !request.countOnly && passes(record, request) ? [[span.from, record]] : []
        const kvs = found.map((one) => this.#keyValue(view, one, request.keysOnly))
        return { revision, kvs, more: false, count: record === undefined ? 0 : 1 }
      }
    }
    const { past, difference } = await this.#undo(view, span, request.revision ?? 0)
    const count = view.count(span) + difference
    if (request.countOnly) return { revision, kvs: [], more: false, count }
    const limit = (request.limit ?? 0) > 0 ? request.limit! : Infinity
    const order = orderOf(view, request)
    const passing = {
      *[Symbol.iterator]() {
        for (const one of past.size === 0 ? view.records(span) : withPast(view.records(span), past))
          yield passes(one[1], request) ? one : undefined
      },
    }
    const all =
      order === undefined ? passing : await this.#sorted(passing, order, limit, isLimitedBeforeSorting(request))
    const selection = await this.#select(all, limit, request.keysOnly)
    return { revision, ...(await this.#read(view, selection, request.keysOnly)), more: selection.more, count }
  }

  /** @returns at least the first `limit + 1` keys in this order */
  async #sorted(
    all: Selection['found'],
    order: (a: Found, b: Found) => number,
    limit: number,
    endsAtLimit: boolean,
  ): Promise<Found[]> {
    let found: Found[] = []
    for (const one of all) {
      if (this.#isPauseDue()) await nextTurn()
      if (one === undefined) continue
      found.push(one)
      if (this.#bytes + Math.min(found.length, limit) * ENTRY_BYTES > MAX_ANSWER_BYTES) throw tooLarge()
      if (endsAtLimit && found.length > limit) break
      if (found.length > 2 * limit + KEYS_PER_TURN) found = found.sort(order).slice(0, limit + 1)
    }
    // A listing keeps these records in memory.
    if (this.#mayList) this.#bytes += found.length * ENTRY_BYTES
    return found.sort(order)
  }

  /** Measures the first keys without reading their values. Many keys are not held, but visited again later. */
  async #select(all: Selection['found'], limit = Infinity, keysOnly = false): Promise<Selection> {
    const held: Found[] = []
    let [visited, count, bytes, more] = [0, 0, 0, false]
    for (const one of all) {
      if (this.#isPauseDue()) await nextTurn()
      if (one !== undefined) {
        if ((more = count === limit || (limit !== Infinity && bytes > MAX_LISTED_BYTES))) break
        bytes += ENTRY_BYTES + one[0].length + (keysOnly ? 0 : kv.sizeOf(one[1]))
        if (!this.#mayList && this.#bytes + bytes > MAX_ANSWER_BYTES) throw tooLarge()
        if (++count <= HELD_KEYS) held.push(one)
      }
      visited += 1
    }
    const isHeld = count === held.length && !this.#isListed(bytes)
    return { found: isHeld ? held : { [Symbol.iterator]: () => Iterator.from(all).take(visited) }, bytes, more }
  }

  #isListed(bytes: number): boolean {
    return this.#mayList && bytes > 0 && this.#bytes + bytes > HELD_BYTES
  }

  /** Finds the keys of a span that have changed since a revision, and how many more keys the span had then. */
  async #undo(view: kv.KeyView, span: kv.Span, revision: number) {
    const past = new Map<string, kv.KeyRecord | null>()
    let difference = 0
    if (revision <= 0) return { past, difference }
    for (const { key, before, after, revision: changed } of view.changes(revision + 1, span)) {
      if (this.#isPauseDue()) await nextTurn()
      if (!kv.isWithin(span, key)) continue
      if (!past.has(key) && past.set(key, before).size > MAX_CHANGES) throw compactedError(changed)
      difference += Number(before !== null) - Number(after !== null)
    }
    return { past, difference }
  }

  async #read(
    view: kv.KeyView,
    { found, bytes }: Selection,
    keysOnly = false,
  ): Promise<Pick<kv.RangeResponse, 'kvs' | 'listing'>> {
    if (this.#isListed(bytes)) return { kvs: [], listing: localListing(view, found, keysOnly) }
    const kvs: kv.KeyValue[] = []
    for (const one of found) {
      if (this.#isPauseDue()) await nextTurn()
      if (one !== undefined) kvs.push(this.#keyValue(view, one, keysOnly))
    }
    return { kvs }
  }

  #keyValue(view: kv.KeyView, [key, record]: Found, keysOnly = false): kv.KeyValue {
    const valueBytes = keysOnly ? 0 : kv.sizeOf(record)
    this.#bytes += ENTRY_BYTES + key.length + valueBytes
    if (this.#bytes > MAX_ANSWER_BYTES) throw tooLarge()
    this.#steps += Math.floor(valueBytes / BYTES_PER_STEP)
    return view.keyValue(key, record, keysOnly)
  }

  #isPauseDue(): boolean {
    if (++this.#steps < KEYS_PER_TURN) return false
    this.#steps = 0
    return true
  }
}

function tooLarge(): Error {
  const hint = 'read the keys in pages, with a limit; the changes of this request, if any, were applied'
  return kvError('E_KV_TOO_LARGE', 'the answer would be larger than 256 MiB', hint)
}

/** Replaces the present records with those of the past, keeping the order of the keys. */
function* withPast(present: Iterable<Found>, past: ReadonlyMap<string, kv.KeyRecord | null>): Generator<Found> {
  const old = [...past].filter((one): one is [string, kv.KeyRecord] => one[1] !== null)
  old.sort(([a], [b]) => (a < b ? 1 : -1))
  for (const one of present) {
    while (old.length > 0 && old.at(-1)![0] <= one[0]) yield old.pop()!
    if (!past.has(one[0])) yield one
  }
  yield* old.reverse()
}

function passes([create, mod]: kv.KeyRecord, request: kv.RangeRequest): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request
  const isBetween = (revision: number, min = 0, max = 0): boolean => revision >= min && (max === 0 || revision <= max)
  return isBetween(mod, minModRevision, maxModRevision) && isBetween(create, minCreateRevision, maxCreateRevision)
}

/** With a sort target but the order `none`, etcd sorts only the first keys, unless the request has a filter. */
function isLimitedBeforeSorting(request: kv.RangeRequest): boolean {
  const { sortOrder, minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request
  return sortOrder === 'none' && !(minModRevision || maxModRevision || minCreateRevision || maxCreateRevision)
}

/** @returns undefined for the order in which keys are stored. Sorting is stable, so ties stay in that order. */
function orderOf(view: kv.KeyView, request: kv.RangeRequest): ((a: Found, b: Found) => number) | undefined {
  const { sortTarget = 'key', sortOrder } = request
  const sign = sortOrder === 'descend' ? -1 : 1
  if (sortTarget === 'key') return sign === 1 ? undefined : ([a], [b]) => (a < b ? 1 : -1)
  if (sortTarget === 'value') return ([, a], [, b]) => sign * view.compareValues(a, b)
  const field = ({ create: 0, mod: 1, version: 2 } as const)[sortTarget]
  return ([, a], [, b]) => sign * (a[field] - b[field])
}
