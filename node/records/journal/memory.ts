import { isDeepStrictEqual } from 'node:util'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, orUndefined } from '../../../protocols/shared/errors.ts'
import { readEntry, type Entry, type PhaseEntry } from './entries.ts'
import { valuesOf } from './entry-row.ts'
import { entriesBefore, entriesFrom } from './reader.ts'
import type { ReadableJournal } from './remote.ts'
import type { MemoryDocument } from './schemas.ts'
import { SILENT_MS } from './sources.ts'

/** The data of the last event of a run that ended in good order. */
export const STOPPED = { state: 'stopped' }
/** The first event of a run that follows a crash. */
export const GAP = 'journal.gap'
/** This event follows the phase entry of a snapshot. */
export const SNAPSHOT = 'snapshot'
/** This event names the block of an earlier snapshot, which can be signed only when its entry has been written. */
export const SNAPSHOT_BLOCK = 'snapshot.block'
/** The requester's clock may be this far ahead of the node's. */
const SKEW_MS = 5000
/** A running node notes its state much more often, so a longer silence shows that it slept or hung. */
export const LONGEST_SILENCE_MS = 2 * SILENT_MS

const iso = (time: number): string => new Date(time).toISOString()

export function isStop(entry: Entry): boolean {
  return entry.kind === 'event' && entry.type === 'node' && JSON.stringify(entry.data) === JSON.stringify(STOPPED)
}

/** Whether the previous run ended without recording its stop. */
export async function wasKilled(store: ReadableJournal): Promise<boolean> {
  if (store.size === 0) return false
  const [bytes] = await store.read(store.size - 1)
  return !isStop(readEntry(bytes!))
}

/**
 * What the author of a snapshot adds. The record is JSON text, which is kept exactly and within a known size. An entry of
 * today has only the `hash` of both, and an empty note.
 */
export type Remark = { note: string; record?: string; hash?: string }

export function remarkOf(entry: Entry | undefined): Remark | undefined {
  const data = entry?.kind === 'event' && entry.type === SNAPSHOT ? (entry.data as Partial<Remark> | null) : null
  if (typeof data?.note !== 'string') return undefined
  if (typeof data.hash === 'string') return { note: '', hash: data.hash.slice(0, 64) }
  return { note: data.note, ...(typeof data.record === 'string' && { record: data.record }) }
}

/** Another node may have written the record, so it may be anything. */
export function recordIn({ record }: Remark): Record<string, unknown> | undefined {
  const value = record === undefined ? undefined : orUndefined(() => JSON.parse(record))
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? value : undefined
}

/** @param remark - a hash in it means that its text was not found */
export function documentOf(index: number, entry: PhaseEntry, remark: Remark | undefined): MemoryDocument {
  const record = remark && recordIn(remark)
  const said =
    remark?.hash === undefined
      ? remark && { note: remark.note, ...(record && { record }) }
      : { isTextMissing: true as const }
  return { index, time: iso(entry.t), ...valuesOf(entry), ...said }
}

/** An entry with its place. `origin` is absent for the current journal. */
export interface Placed {
  origin?: string | undefined
  index: number
  entry: Entry
}

export function refuseFuture(time: number, now: number): void {
  if (time <= now + SKEW_MS) return
  throw new CodedError('E_JOURNAL_EMPTY', `${iso(time)} is in the future; the node’s time is ${iso(now)}`, {
    hint: `give a past time; ${kairos('memory now')} shows the present`,
  })
}

/** Finds the entries on both sides of a time, the last phase entry up to then, and the entry that may hold its note. */
export async function findAround(store: ReadableJournal, time: number, origin?: string): Promise<Placed[]> {
  const end = Math.max(await store.indexAt(time + 1), store.first)
  const next = await entryAt(store, end)
  const found: Placed[] = []
  for await (const [index, entry] of entriesBefore(store, end)) {
    if (found.push({ origin, index, entry }) > 3) found.splice(1, 1)
    if (entry.kind === 'phase' || time - entry.t > LONGEST_SILENCE_MS) break
  }
  return next === undefined ? found : [...found, { origin, index: end, entry: next }]
}

/** Of two copies of an entry, the one that was found first counts. */
function arrange(found: readonly Placed[], time: number) {
  const before = found.filter(({ entry }) => entry.t <= time).sort((a, b) => b.entry.t - a.entry.t || b.index - a.index)
  const after = found.filter(({ entry }) => entry.t > time).sort((a, b) => a.entry.t - b.entry.t || a.index - b.index)
  return { last: before[0], phase: before.find(({ entry }) => entry.kind === 'phase'), next: after[0] }
}

/**
 * Whether no other journal can know better, because one run of the node has written the entries around the time.
 *
 * @param isLive - whether the node still writes to the journal, so that its end is no gap
 */
export function isEnclosed(found: readonly Placed[], time: number, isLive = false): boolean {
  const { last, phase, next } = arrange(found, time)
  if (last === undefined || phase === undefined || time - phase.entry.t > LONGEST_SILENCE_MS) return false
  if (phase.entry.t === time) return true
  return !isStop(last.entry) && (next === undefined ? isLive : next.index === last.index + 1 && !isGap(next.entry))
}

/**
 * Returns a node's state at a time, from the last phase entry up to then.
 *
 * @param found - what `findAround` has found in one or more journals
 * @throws {CodedError} E_JOURNAL_EMPTY if they do not show that the node ran then
 */
export function recall(found: readonly Placed[], time: number, peer?: string): MemoryDocument {
  const { last, phase, next } = arrange(found, time)
  if (last !== undefined && last.entry.t < time) requireRunning(time, last.entry, next?.entry, peer)
  // An old phase of another journal says nothing about this time.
  if (phase?.entry.kind === 'phase' && (phase.origin === last!.origin || time - phase.entry.t <= LONGEST_SILENCE_MS)) {
    const { origin, index, entry } = phase
    const later = found.filter((one) => one.index === index + 1 && Math.abs(one.entry.t - entry.t) < SKEW_MS)
    const remark = later.map((one) => remarkOf(one.entry)).find(Boolean)
    return { ...documentOf(index, entry, remark), ...(origin !== undefined && { origin }) }
  }
  const isTooEarly = last === undefined && next !== undefined
  throw new CodedError('E_JOURNAL_EMPTY', `the journal has no T_sync or T_global from ${iso(time)} or before`, {
    hint: isTooEarly
      ? `ask about a later time, because the journal begins at ${iso(next.entry.t)}`
      : 'a node records them only while the setting memory.coherence_history is on',
  })
}

export const isGap = (entry: Entry | undefined): boolean => entry?.kind === 'event' && entry.type === GAP

async function entryAt(store: ReadableJournal, index: number): Promise<Entry | undefined> {
  for await (const [, entry] of entriesFrom(store, index, { end: Math.min(index + 1, store.size) })) return entry
  return undefined
}

/** @param last - the last entry before `time`; `next` is the one after it */
function requireRunning(time: number, last: Entry, next: Entry | undefined, peer: string | undefined): void {
  const hasCrashed = isGap(next)
  if (!isStop(last) && !hasCrashed && time - last.t <= LONGEST_SILENCE_MS) return
  const what = isStop(last)
    ? `the node was off at ${iso(time)}: it stopped at ${iso(last.t)}`
    : hasCrashed
      ? `the node was off at ${iso(time)}, or about to crash: its last entry is from ${iso(last.t)}`
      : `the node was off, asleep or out of reach at ${iso(time)}: its last entry before that is from ${iso(last.t)}`
  const again = next === undefined ? '' : `, and it ran again at ${iso(next.t)}`
  throw new CodedError('E_JOURNAL_EMPTY', `${what}${again}`, {
    hint: `${kairos(`memory ${iso(last.t)}${peer === undefined ? '' : ` --peer ${peer}`}`)} shows its last state`,
  })
}

/**
 * Returns the snapshot with this data that was recorded from `begin` on.
 *
 * @throws {CodedError} E_JOURNAL_EMPTY if the journal did not take it
 */
export async function snapshotFrom(
  store: ReadableJournal,
  begin: number,
  data: object,
  remark: Remark,
): Promise<MemoryDocument> {
  let before: Entry | undefined
  for await (const [index, entry] of entriesFrom(store, begin)) {
    const isIt = entry.kind === 'event' && isDeepStrictEqual(entry.data, data)
    if (before?.kind === 'phase' && isIt) return documentOf(index - 1, before, remark)
    before = entry
  }
  throw new CodedError(
    'E_JOURNAL_EMPTY',
    'the snapshot was not recorded, because the journal is closed or overloaded',
    {
      hint: `try again; ${kairos('doctor')} checks the journal`,
    },
  )
}
