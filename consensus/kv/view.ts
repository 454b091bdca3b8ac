import { decodeBounded } from '../../protocols/shared/codec.ts'
import { keyOf } from '../../protocols/shared/key-of.ts'
import { DIVIDER, entries, generationOf, get, rank, type Tree, type TreeEntry } from '../cell-state/index.ts'
import { bytesOfKey, escapeKey, isSingle, overlapOf, unescapeKey, type Span } from './keys.ts'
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
/**
 * `renewed` is the log index of the grant, or of the last renewal or checkpoint. `remainingMs` is the time that was left at
 * that checkpoint. `owner` is a token's subject, or empty.
 */
export type LeaseRecord = readonly [ttl: number, owner: string, renewed: number, keys: number, remainingMs?: number]
export type HistoryRecord = readonly [key: Uint8Array, after: KeyRecord | null, before: KeyRecord | null]
export type HiddenRecord = readonly [from: Uint8Array, to: Uint8Array | null, position: string, offset: number]

/**
 * A span whose keys have been deleted, but whose rows are still stored. The deletion of its first row belongs in history at
 * `position` and `offset`, and each further row has the next offset.
 */
export interface Hidden extends Span {
  readonly position: string
  readonly offset: number
}

export const ALL_KEYS: Span = { from: '', to: undefined }
export const NO_KEYS: Span = { from: '', to: '' }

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
  /** The number of hidden spans. It is absent if there is none. */
  hidden?: number
}

/**
 * The tables of the store, each under a prefix of its own in the annex of the state:
 *
 * - `k` KEY: the present record of a key
 * - `h` POSITION: one change, with the records before and after it, or the place of a hidden span's changes
 * - `d` END: a hidden span
 * - `v` POSITION OFFSET: a chunk of a long value
 * - `l` LEASE, `a` LEASE KEY: a lease, and a key that is attached to it
 * - `e` TIME KEY: a key that expires
 * - `p` UPLOAD OFFSET: a chunk of a staged request
 */
type Table = 'k' | 'h' | 'd' | 'v' | 'l' | 'a' | 'e' | 'p'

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
    return this.hiddenAt(key) === undefined ? this.storedRecord(key) : undefined
  }

  /** Finds hidden keys too. */
  storedRecord(key: string): KeyRecord | undefined {
    const bytes = get(this.tree, this.table('k') + escapeKey(key))
    return bytes && decode<KeyRecord>(bytes)
  }

  *records(span: Span): Generator<readonly [key: string, record: KeyRecord]> {
    if (isSingle(span)) {
      const record = this.record(span.from)
      if (record !== undefined) yield [span.from, record]
    } else for (const part of this.visible(span)) yield* this.storedRecords(part)
  }

  *storedRecords(span: Span): Generator<readonly [key: string, record: KeyRecord]> {
    const prefix = this.table('k')
    const [from, to] = this.#bounds(span)
    for (const [name, bytes] of entries(this.tree, { prefix, from })) {
      if (name >= to) return
      yield [unescapeKey(name.slice(prefix.length)), decode<KeyRecord>(bytes)]
    }
  }

  /** Counts keys without visiting them. */
  count(span: Span): number {
    return this.visible(span).reduce((sum, part) => sum + this.storedCount(part), 0)
  }

  storedCount(span: Span): number {
    const [from, to] = this.#bounds(span)
    return Math.max(0, rank(this.tree, to) - rank(this.tree, from))
  }

  /** The parts of a span that are not hidden, in order. */
  visible(span: Span): Span[] {
    if (this.meta.hidden === undefined) return [span]
    const parts: Span[] = []
    let { from } = span
    for (const hidden of this.hidden(span)) {
      if (from < hidden.from) parts.push({ from, to: hidden.from })
      if (hidden.to === undefined) return parts
      from = hidden.to
    }
    return span.to === undefined || from < span.to ? [...parts, { from, to: span.to }] : parts
  }

  /** The hidden spans that overlap a span, in order. */
  *hidden(span: Span): Generator<Hidden, undefined> {
    if (this.meta.hidden === undefined) return
    const range = { prefix: this.table('d'), from: this.hiddenName(`${span.from}\0`) }
    for (const [, bytes] of entries(this.tree, range)) {
      const hidden = hiddenOf(decode<HiddenRecord>(bytes))
      if (overlapOf(hidden, span) === undefined) return
      yield hidden
    }
  }

  hiddenAt(key: string): Hidden | undefined {
    return this.meta.hidden === undefined ? undefined : this.hidden({ from: key, to: `${key}\0` }).next().value
  }

  /** The name of the row of a hidden span. `~~` sorts after every escaped key. */
  hiddenName(end: string | undefined): string {
    return this.table('d') + (end === undefined ? '~~' : escapeKey(end))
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

  /**
   * The changes from a revision on, in the order in which they were made.
   *
   * @param wanted - the deletions of hidden keys outside this span are left out
   */
  *changes(from: number, wanted: Span): Generator<Change> {
    const prefix = this.table('h')
    for (const [name, bytes] of entries(this.tree, { prefix, from: prefix + sortable(Math.max(0, from)) })) {
      const [revision, row] = [numberAt(name, prefix.length), decode<HistoryRecord | HiddenRecord>(bytes)]
      if (row.length === 3) yield { revision, key: keyOf(row[0]), after: row[1], before: row[2] }
      else {
        const span = overlapOf(hiddenOf(row), wanted)
        for (const [key, before] of span ? this.storedRecords(span) : []) yield { revision, key, after: null, before }
      }
    }
  }

  /** The spans that were hidden from a revision on. */
  *hiddenSince(revision: number): Generator<Span> {
    if (this.meta.hidden === undefined) return
    const prefix = this.table('h')
    for (const [, bytes] of entries(this.tree, { prefix, from: prefix + sortable(revision) })) {
      const row = decode<HistoryRecord | HiddenRecord>(bytes)
      if (row.length !== 3) yield hiddenOf(row)
    }
  }

  lease(id: LeaseId): LeaseRecord | undefined {
    const bytes = get(this.tree, this.table('l') + id)
    return bytes && decode<LeaseRecord>(bytes)
  }

  /** @param after - the last lease of the previous page */
  *leases(after: LeaseId = ''): Generator<readonly [LeaseId, LeaseRecord]> {
    const prefix = this.table('l')
    for (const [name, bytes] of entries(this.tree, { prefix, from: `${prefix}${after}\0` }))
      yield [name.slice(prefix.length), decode<LeaseRecord>(bytes)]
  }

  /** Lists hidden keys too. */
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

function hiddenOf([from, to, position, offset]: HiddenRecord): Hidden {
  return { from: keyOf(from), to: to === null ? undefined : keyOf(to), position, offset }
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
