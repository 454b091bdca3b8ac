import { formatProof, TILE_WIDTH, type NoteSignature } from '../../../consensus/tlog/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { readEntry, type Entry } from './entries.ts'
import { rowOf, valueOf } from './entry-row.ts'
import type { Journal } from './journal.ts'
import type { HistoryRow, JournalRow } from './schemas.ts'
import type { ReadableJournal } from './remote.ts'
import { isOfClock, joined, summaryOf, type Summary } from './summary.ts'

/** The most entries that one query reads. A year has three million. */
const MAX_READ = 4_194_304
/** The most entries that a history reads one by one. */
const MAX_SINGLE = 10_000
/** The minimum number of summaries in each interval of a long history, so that intervals have similar lengths. */
const SUMS_A_STRETCH = 2

export interface Listing {
  after?: number | undefined
  from?: number | undefined
  to?: number | undefined
  kind?: string | undefined
  limit: number
}

/**
 * Lists entries, oldest first. Without a starting point, it lists the newest entries.
 *
 * @throws {CodedError} E_JOURNAL_LONG
 */
export async function* listEntries(
  store: ReadableJournal,
  { after, from, to, kind, limit }: Listing,
  signal?: AbortSignal,
): AsyncGenerator<JournalRow> {
  const end = to === undefined ? store.size : await store.indexAt(to + 1)
  const begin = await beginOf(store, { after, from, kind, limit }, end, signal)
  let left = limit
  for await (const [index, entry] of entriesFrom(store, begin, { end, kind, signal })) {
    if (left-- === 0) return
    yield rowOf(index, entry)
  }
}

/** @returns the index at which a listing starts; by default the listing covers the last entries before `end` */
export async function beginOf(
  store: ReadableJournal,
  { after, from, kind, limit }: Omit<Listing, 'to'>,
  end: number,
  signal?: AbortSignal,
): Promise<number> {
  if (after !== undefined || from !== undefined) return Math.max((after ?? -1) + 1, await store.indexAt(from ?? 0))
  if (kind === undefined) return Math.max(0, end - limit)
  let [begin, left] = [end, limit]
  for await (const [index] of entriesBefore(store, end, { kind, signal })) {
    begin = index
    if (--left === 0) break
  }
  return begin
}

interface Wanted {
  kind?: string | undefined
  /** Stops the reading when the caller has gone. */
  signal?: AbortSignal | undefined
}

/** @throws {CodedError} E_JOURNAL_LONG */
export async function* entriesFrom(
  store: ReadableJournal,
  begin: number,
  { end = store.size, kind, signal }: Wanted & { end?: number } = {},
): AsyncGenerator<[number, Entry]> {
  const mayBe = filterOf(kind)
  for (let index = Math.max(begin, store.first); index < end;) {
    requireSoon(index - begin, index - 1, signal)
    const entries = (await store.read(index)).slice(0, end - index)
    for (const bytes of entries) {
      if (mayBe(bytes)) yield* entryOf(index, bytes, kind)
      index += 1
    }
    // A copy may lack entries that its journal had dropped.
    if (entries.length === 0) index = (Math.floor(index / TILE_WIDTH) + 1) * TILE_WIDTH
  }
}

/** Yields the newest entry first. @throws {CodedError} E_JOURNAL_LONG */
export async function* entriesBefore(
  store: ReadableJournal,
  end: number,
  { begin = 0, kind, signal }: Wanted & { begin?: number } = {},
): AsyncGenerator<[number, Entry]> {
  const mayBe = filterOf(kind)
  for (let next = end; next > Math.max(begin, store.first);) {
    requireSoon(end - next, next, signal)
    const bundle = Math.floor((next - 1) / TILE_WIDTH)
    const first = bundle * TILE_WIDTH
    const entries = (await store.bundle(bundle)).slice(0, next - first)
    for (next = first + entries.length; next > Math.max(first, begin, store.first);)
      if (mayBe(entries[--next - first]!)) yield* entryOf(next, entries[next - first]!, kind)
  }
}

function* entryOf(index: number, bytes: Uint8Array, kind: string | undefined): Generator<[number, Entry]> {
  const entry = readEntry(bytes)
  if (kind === undefined || entry.kind === kind) yield [index, entry]
}

/** Searching an entry's bytes for the kind is much faster than decoding the entry. */
function filterOf(kind: string | undefined): (bytes: Uint8Array) => boolean {
  return kind === undefined
    ? () => true
    : (bytes) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).includes(kind)
}

function requireSoon(passed: number, at: number, signal: AbortSignal | undefined): void {
  signal?.throwIfAborted()
  if (passed <= MAX_READ) return
  throw new CodedError('E_JOURNAL_LONG', `the request reached its limit of ${MAX_READ} entries at entry ${at}`, {
    hint: 'request a shorter range with --from TIME and --to TIME',
  })
}

export interface Range {
  from: number
  to: number
  points: number
}

/** Divides the range into at most `points` intervals, and yields those that have values, oldest first. */
export async function* history(store: ReadableJournal, { from, to, points }: Range): AsyncGenerator<HistoryRow> {
  const stretch = Math.max(1, (to - from + 1) / points)
  let waiting: Summary[] = []
  let at = 0
  for await (const summary of await valuesBetween(store, { from, to, points })) {
    if (summary.count === 0) continue
    const next = Math.floor(((summary.from + summary.to) / 2 - from) / stretch)
    if (next !== at && waiting.length > 0) yield formatHistoryRow(joined(waiting))
    if (next !== at) waiting = []
    waiting.push(summary)
    at = next
  }
  if (waiting.length > 0) yield formatHistoryRow(joined(waiting))
}

/** Yields single values for a short range, and summaries of whole bundles for a long one. */
export async function valuesBetween(
  store: ReadableJournal,
  { from, to, points }: Range,
): Promise<AsyncIterable<Summary>> {
  const [first, end] = [await store.indexAt(from), await store.indexAt(to + 1)]
  return end - first > MAX_SINGLE || first < store.first
    ? store.summaries(from, to, points * SUMS_A_STRETCH)
    : single(store, first, end)
}

async function* single(store: ReadableJournal, first: number, end: number): AsyncGenerator<Summary> {
  for await (const [, entry] of entriesFrom(store, first, { end })) yield summaryOf(entry)
}

const UNKNOWN = { nEff: null, falseAlarm: null }

export function formatHistoryRow(summary: Summary): HistoryRow {
  const { from, to, count, re, im, min, max, power, collapsed, nEff, alarm } = summary
  const t = valueOf([re / count, im / count])
  const times = { from: new Date(from).toISOString(), to: new Date(to).toISOString() }
  const source = isOfClock(summary) ? 'clocks' : 'sensors'
  const known = nEff >= 0 ? { nEff: nEff / 1000 / count, falseAlarm: Math.exp(alarm / count) } : UNKNOWN
  return { ...times, source, count, t, mean: power / count, min, max, collapsed: collapsed / count, ...known }
}

interface Signed {
  /** The size of the head to prove against; the newest by default. */
  size: number | undefined
  /** The witnesses' signatures on the head of that size. */
  signatures: readonly NoteSignature[]
}

/** @throws {CodedError} E_JOURNAL_EMPTY */
export async function prove(journal: Journal, index: number, { size, signatures }: Signed): Promise<string> {
  const { store } = journal
  const head = await journal.checkpoint(size)
  const checkpoint = { ...head, note: { ...head.note, signatures: [...head.note.signatures, ...signatures] } }
  if (index >= checkpoint.size)
    throw new CodedError('E_JOURNAL_EMPTY', `there is no entry ${index}: the journal has ${checkpoint.size}`, {
      hint: `${kairos('journal ls')} lists them`,
    })
  const [entry] = await store.read(index)
  if (entry === undefined)
    throw new CodedError(
      'E_JOURNAL_EMPTY',
      `entry ${index} is no longer kept; the oldest kept entry is ${store.first}`,
      {
        hint: 'journal.keep_s and journal.max_bytes say how long entries are kept',
      },
    )
  const proof = await store.tree.inclusion(index, checkpoint.size)
  return formatProof({ extra: entry, index, proof, checkpoint })
}
