import { decodeBounded } from '../../protocols/shared/codec.ts'
import { keyOf } from '../../protocols/shared/key-of.ts'
import { DIVIDER, entries, generationOf, get, rank, type Tree, type TreeEntry } from '../cell-state/index.ts'
import { bytesOfKey, escapeKey, isSingle, unescapeKey, type Span } from './keys.ts'
import type { KeyValue, LeaseId } from './types.ts'

export const META_KEY = `${DIVIDER}meta`
/** A new generation starts at least this many revisions later. */
const REVISION_GAP = 1_000_000_000
/** No cell writes this fast, so a revision that is derived from the time exceeds all that were handed out before. */
const REVISIONS_PER_MS = 100
const NO_VALUE = new Uint8Array(0)

/** A short value, or the position in history of the put that wrote a long one, and its size. */
export type StoredValue = Uint8Array | readonly [position: string, size: number]
export type KeyRecord = readonly [
  create: number,
  mod: number,
  version: number,
  lease: LeaseId,
  expires: number,
  value: StoredValue,
]
/** `renewed` is the log index of the grant or of the last renewal. `owner` is a token's subject, or empty. */
export type LeaseRecord = readonly [ttl: number, owner: string, renewed: number, keys: number]
export type HistoryRecord = readonly [key: Uint8Array, after: KeyRecord | null, before: KeyRecord | null]

export interface Change {
  readonly revision: number
  readonly key: string
  /** Null for a deletion. */
  readonly after: KeyRecord | null
  readonly before: KeyRecord | null
}

/** The counters of the store. `salt` is empty until the first write. */
export interface Meta {
  salt: string
  generation: number
  revision: number
  /** Earlier revisions cannot be read. It is -1 before the first compaction. */
  compacted: number
  /** History is still complete from this revision on, which may be before `compacted`. */
  kept: number
  keys: number
  bytes: number
  leases: number
  events: number
  eventBytes: number
}

/**
 * The tables of the store, each under a prefix of its own in the annex of the state:
 *
 * - `k` KEY: the present record of a key
 * - `h` POSITION: one change, with the records before and after it
 * - `v` POSITION OFFSET: a chunk of a long value
 * - `l` LEASE, `a` LEASE KEY: a lease, and a key that is attached to it
 * - `e` TIME KEY: a key that expires
 * - `p` UPLOAD OFFSET: a chunk of a staged request
 */
type Table = 'k' | 'h' | 'v' | 'l' | 'a' | 'e' | 'p'

/** Reads the keys of one state. The state never changes, so a view can be read at leisure. */
export class KeyView {
  readonly tree: Tree
  readonly meta: Readonly<Meta>

  constructor(tree: Tree, meta: Readonly<Meta> = metaOf(tree)) {
    this.tree = tree
    this.meta = meta
  }

  /** The hash of a key decides the shape of the tree. The secret salt keeps clients from overfilling one node. */
  table(table: Table): string {
    return `${DIVIDER}${this.meta.salt}/${table}`
  }

  rows(table: Table, start = ''): Generator<TreeEntry> {
    return entries(this.tree, { prefix: this.table(table) + start })
  }

  record(key: string): KeyRecord | undefined {
    const bytes = get(this.tree, this.table('k') + escapeKey(key))
    return bytes && decode<KeyRecord>(bytes)
  }

  *records(span: Span): Generator<readonly [key: string, record: KeyRecord]> {
    if (isSingle(span)) {
      const record = this.record(span.from)
      if (record !== undefined) yield [span.from, record]
      return
    }
    const prefix = this.table('k')
    const [from, to] = this.#bounds(span)
    for (const [name, bytes] of entries(this.tree, { prefix, from })) {
      if (name >= to) return
      yield [unescapeKey(name.slice(prefix.length)), decode<KeyRecord>(bytes)]
    }
  }

  count(span: Span): number {
    const [from, to] = this.#bounds(span)
    return Math.max(0, rank(this.tree, to) - rank(this.tree, from))
  }

  #bounds({ from, to }: Span): [string, string] {
    const prefix = this.table('k')
    return [prefix + escapeKey(from), prefix + (to === undefined ? '\x7f' : escapeKey(to))]
  }

  value(record: KeyRecord): Uint8Array {
    return record[5] instanceof Uint8Array ? record[5] : Buffer.concat([...this.#chunks(record)])
  }

  /** Orders two values by their bytes. It copies nothing and stops at the first difference, since sorting calls it often. */
  compareValues(a: KeyRecord, b: KeyRecord): number {
    const others = this.#chunks(b)
    for (const chunk of this.#chunks(a)) {
      const order = Buffer.compare(chunk, others.next().value ?? NO_VALUE)
      if (order !== 0) return order
    }
    return sizeOf(a) - sizeOf(b)
  }

  *#chunks([, , , , , stored]: KeyRecord): Generator<Uint8Array, undefined> {
    if (stored instanceof Uint8Array) yield stored
    else for (const [, chunk] of this.rows('v', stored[0])) yield chunk
  }

  keyValue(key: string, record: KeyRecord, keysOnly = false): KeyValue {
    const [createRevision, modRevision, version, lease, expires] = record
    const value = keysOnly ? NO_VALUE : this.value(record)
    return { key: bytesOfKey(key), value, createRevision, modRevision, version, lease, expires }
  }

  /** The changes from a revision on, in the order in which they were made. */
  *changes(from: number): Generator<Change> {
    const prefix = this.table('h')
    for (const [name, bytes] of entries(this.tree, { prefix, from: prefix + sortable(Math.max(0, from)) })) {
      const [key, after, before] = decode<HistoryRecord>(bytes)
      yield { revision: numberAt(name, prefix.length), key: keyOf(key), after, before }
    }
  }

  lease(id: LeaseId): LeaseRecord | undefined {
    const bytes = get(this.tree, this.table('l') + id)
    return bytes && decode<LeaseRecord>(bytes)
  }

  *leases(): Generator<readonly [LeaseId, LeaseRecord]> {
    const start = this.table('l').length
    for (const [name, bytes] of this.rows('l')) yield [name.slice(start), decode<LeaseRecord>(bytes)]
  }

  keysOfLease(id: LeaseId): string[] {
    const start = this.table('a').length + id.length
    return Array.from(this.rows('a', id), ([name]) => unescapeKey(name.slice(start)))
  }

  /** The keys whose TTL has ended at `time`, oldest first. */
  *expired(time: number): Generator<string> {
    const start = this.table('e').length
    for (const [name] of this.rows('e')) {
      if (numberAt(name, start) > time) return
      yield unescapeKey(name.slice(start + NUMBER_CHARS))
    }
  }
}

export function sizeOf([, , , , , stored]: KeyRecord): number {
  return stored instanceof Uint8Array ? stored.length : stored[1]
}

const NUMBER_CHARS = 11

/** Writes a whole number so that the texts sort like the numbers. */
export function sortable(number: number, width = NUMBER_CHARS): string {
  return number.toString(36).padStart(width, '0')
}

export function numberAt(name: string, start: number): number {
  return Number.parseInt(name.slice(start, start + NUMBER_CHARS), 36)
}

/** Only the state machine writes these records, so they need no schema. */
export function decode<T>(bytes: Uint8Array): T {
  return decodeBounded('kv record', bytes, true) as T
}

const UNUSED: Meta = {
  salt: '',
  generation: 0,
  revision: 1,
  compacted: -1,
  kept: 0,
  keys: 0,
  bytes: 0,
  leases: 0,
  events: 0,
  eventBytes: 0,
}

/** After a recovery or a restore, the revision jumps past all that the lost cell can have handed out. */
function metaOf(tree: Tree): Meta {
  const bytes = get(tree, META_KEY)
  const meta = bytes === undefined ? UNUSED : decode<Meta>(bytes)
  const generation = generationOf(tree)
  if (generation === undefined || generation.number === meta.generation) return meta
  const gap = REVISION_GAP * (generation.number - meta.generation)
  const revision = Math.max(meta.revision + gap, generation.time * REVISIONS_PER_MS)
  return { ...meta, generation: generation.number, revision, compacted: revision, kept: revision }
}
