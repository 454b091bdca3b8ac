import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Entry, PhaseEntry } from './entries.ts'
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
/** The requester's clock may be this far ahead of the node's. */
const SKEW_MS = 5000
/** A running node notes its state much more often, so a longer silence shows that it slept or hung. */
const LONGEST_SILENCE_MS = 2 * SILENT_MS

const iso = (time: number): string => new Date(time).toISOString()

export function isStop(entry: Entry): boolean {
  return entry.kind === 'event' && entry.type === 'node' && JSON.stringify(entry.data) === JSON.stringify(STOPPED)
}

function noteOf(entry: Entry | undefined): string | undefined {
  const data = entry?.kind === 'event' && entry.type === SNAPSHOT ? (entry.data as { note?: unknown } | null) : null
  return typeof data?.note === 'string' ? data.note : undefined
}

function documentOf(index: number, entry: PhaseEntry, note: string | undefined): MemoryDocument {
  return { index, time: iso(entry.t), ...valuesOf(entry), ...(note !== undefined && { note }) }
}

/**
 * Returns a node's state at a time, from the last phase entry up to then.
 *
 * @throws {CodedError} E_JOURNAL_EMPTY if the journal does not show that the node ran then; E_JOURNAL_LONG
 */
export async function memoryAt(store: ReadableJournal, time: number, now = time): Promise<MemoryDocument> {
  if (time > now + SKEW_MS)
    throw new CodedError('E_JOURNAL_EMPTY', `${iso(time)} lies ahead: the node’s time is ${iso(now)}`, {
      hint: 'give a past time; `kairos memory 0s` shows the present',
    })
  const end = await store.indexAt(time + 1)
  const next = await entryAt(store, end)
  let later = next
  for await (const [index, entry] of entriesBefore(store, end)) {
    if (index === end - 1 && entry.t < time) requireRunning(time, entry, next)
    if (entry.kind === 'phase') return documentOf(index, entry, noteOf(later))
    if (time - entry.t > LONGEST_SILENCE_MS) break
    later = entry
  }
  const since = store.size === 0 ? 'has no entry yet' : `begins ${iso(await store.firstTime())}`
  throw new CodedError('E_JOURNAL_EMPTY', `nothing was noted of the coherence before ${iso(time)}`, {
    hint: `the journal ${since}, and has the coherence while memory.coherence_history is on`,
  })
}

async function entryAt(store: ReadableJournal, index: number): Promise<Entry | undefined> {
  for await (const [, entry] of entriesFrom(store, index, { end: Math.min(index + 1, store.size) })) return entry
  return undefined
}

/** @param last - the last entry before `time`; `next` is the one after it */
function requireRunning(time: number, last: Entry, next: Entry | undefined): void {
  const hasCrashed = next?.kind === 'event' && next.type === GAP
  if (!isStop(last) && !hasCrashed && time - last.t <= LONGEST_SILENCE_MS) return
  const what = isStop(last)
    ? `the node was off at ${iso(time)}: it stopped at ${iso(last.t)}`
    : hasCrashed
      ? `the node was off at ${iso(time)}, or about to crash: its last entry is from ${iso(last.t)}`
      : `the node was off, asleep or out of reach at ${iso(time)}: its last entry before that is from ${iso(last.t)}`
  const again = next === undefined ? '' : `, and it ran again at ${iso(next.t)}`
  throw new CodedError('E_JOURNAL_EMPTY', `${what}${again}`, {
    hint: `\`kairos memory ${iso(last.t)}\` shows its last state`,
  })
}

/**
 * Returns the snapshot with this note that was recorded from `begin` on.
 *
 * @throws {CodedError} E_JOURNAL_EMPTY if the journal did not take it
 */
export async function snapshotFrom(store: ReadableJournal, begin: number, note: string): Promise<MemoryDocument> {
  let before: Entry | undefined
  for await (const [index, entry] of entriesFrom(store, begin)) {
    if (before?.kind === 'phase' && noteOf(entry) === note) return documentOf(index - 1, before, note)
    before = entry
  }
  throw new CodedError(
    'E_JOURNAL_EMPTY',
    'the snapshot was not recorded, because the journal is closed or overloaded',
    {
      hint: 'try again; `kairos doctor` checks the journal',
    },
  )
}
