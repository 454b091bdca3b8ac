// Works out one batch of an erasure or of a longer time. A batch fits into one command.
import { setImmediate } from 'node:timers/promises'
import { matcherOf } from '../../../../../protocols/readings/series.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { withoutErased, type Erasure } from '../format/amendments.ts'
import { HOUR_US, liesWithin, overlaps, type Summary } from '../format/columns.ts'
import { recordKey, type Root } from '../format/root.ts'
import { secretOf } from '../format/segment.ts'
import { entryOf, partsBySeries, withParts } from '../format/series-entry.ts'
import { countOf, PLAIN, type Table } from '../format/table.ts'
import { isSegment, rewritten, type Entry, type SegmentEntry } from '../format/tree.ts'
import { timeText } from '../past/text.ts'
import type { Reader } from '../reader.ts'
import { readTable, writeHalving, writeSegment } from '../segments.ts'
import type { Edit } from './change.ts'

/** What a batch may cost, in pins. A command holds some 70. A day stands for three new and three replaced blocks, and a segment that is written for its bytes. */
const COST = { batch: 48, day: 6, segment: 1, written: 6 }

export type Erasing = Pick<Erasure, 'fromUs' | 'toUs' | 'where'>

export interface Subject {
  readonly reader: Reader
  /** Its `entries` are those of the amended index. */
  readonly root: Root
  readonly nowMs: number
  readonly signal: AbortSignal
}

export interface Batch extends Pick<Edit, 'indexes' | 'added' | 'removed'> {
  /** Where the next batch begins, or null after the last. */
  nextUs: number | null
  /** The readings that were erased, or the segments that were given a longer time. */
  count: number
}

type Replacement = { added: Edit['added']; count: number } | undefined

async function batchOf(
  { reader, root, nowMs, signal }: Subject,
  mayChange: (entry: Entry) => boolean,
  change: (segment: SegmentEntry) => Replacement | Promise<Replacement>,
): Promise<Batch> {
  const batch: Batch = { indexes: [], added: [], removed: [], nextUs: null, count: 0 }
  let [cost, isNewDay] = [0, false]
  function isEntered(entry: Entry): boolean {
    if (!mayChange(entry)) return false
    isNewDay ||= !isSegment(entry)
    // A segment can be listed twice, and its pin must not go while one entry still needs it.
    if (cost < COST.batch || batch.removed.some(({ cid }) => cid === entry.cid)) return true
    batch.nextUs = Math.min(batch.nextUs ?? Infinity, entry.firstUs)
    return false
  }
  const get = (cid: string) => reader.entries(root.cell, cid, signal)
  const index = await rewritten(root.entries, get, isEntered, async (before) => {
    const replacement = await change(before)
    if (replacement === undefined) return [before]
    const { added, count } = replacement
    cost += (isNewDay ? COST.day : 0) + (added[0]?.bytes === undefined ? COST.segment : COST.written)
    isNewDay = false
    batch.count += count
    if (before.expiresMs > nowMs) batch.removed.push(before)
    if (before.expiresMs > nowMs) batch.added.push(...added)
    return added.map(({ entry }) => entry)
  })
  return { ...batch, indexes: [index] }
}

/** An entry that does not say how long it is kept is taken to have the time of the root. */
export function lengtheningBatch(subject: Subject, keepS: number, fromUs: number): Promise<Batch> {
  const { root, nowMs } = subject
  return batchOf(
    subject,
    ({ lastUs, expiresMs }) => lastUs >= fromUs && expiresMs > nowMs,
    (entry) => {
      const expiresMs = Math.ceil(Math.min(entry.expiresMs - 1000 * (entry.keepS ?? root.keepS), nowMs) + 1000 * keepS)
      const isLonger = keepS > (entry.keepS ?? 0) && expiresMs > entry.expiresMs
      return isLonger ? { added: [{ entry: { ...entry, keepS, expiresMs } }], count: 1 } : undefined
    },
  )
}

export function erasingBatch(subject: Subject, erasing: Erasing, fromUs: number): Promise<Batch> {
  const { reader, root, nowMs, signal } = subject
  const mayChange = (entry: Entry): boolean => entry.lastUs >= fromUs && overlaps(entry, erasing)
  return batchOf(subject, mayChange, async (entry) => {
    const hits = hitsIn(entry, erasing)
    if (hits.length === 0) return undefined
    const count = hits.reduce((sum, part) => sum + part.count, 0)
    if (count === entry.count && hits.every((part) => liesWithin(part, erasing))) return { added: [], count }
    if (entry.expiresMs <= nowMs) {
      const isErased = matcherOf(Object.fromEntries(erasing.where))
      const parts = partsBySeries(entry)
      for (const [series, all] of parts)
        if (isErased(series))
          parts.set(
            series,
            all.filter((one) => !overlaps(one, erasing)),
          )
      const left = withParts(entry, parts)
      return { added: left === null ? [] : [{ entry: left }], count }
    }
    await setImmediate()
    const before = await reader.block(root.cell, entry.cid, signal)
    const rest = withoutErased(readTable(before), [erasing])
    if (countOf(rest) === entry.count) return undefined
    const added = segmentsOf(rest, recordKey(root.signal, root.site), before).map(({ table, bytes }) => ({
      entry: { ...entryOf(bytes, table, entry), ...(entry.keepS !== undefined && { keepS: entry.keepS }) },
      bytes,
    }))
    return { added, count: entry.count - countOf(rest) }
  })
}

/** Fewer readings of series can pack worse, so the rest of a full segment may need two. */
function segmentsOf(table: Table, record: string, before: Uint8Array): { table: Table; bytes: Uint8Array }[] {
  if (table.has(PLAIN)) return [{ table, bytes: writeSegment(table, record, table.get(PLAIN)!.hasExactTimes) }]
  return table.size === 0 ? [] : [...writeHalving(table, record, secretOf(before))]
}

/**
 * Returns the segments that may have readings to erase.
 *
 * @throws {CodedError} E_READINGS_EXPIRED if the span cuts through a sum whose readings have expired
 */
export async function segmentsToErase({ reader, root, nowMs, signal }: Subject, erasing: Erasing): Promise<string[]> {
  const [cids, whole] = [[] as string[], { ...erasing }]
  for await (const entry of reader.segmentsIn(root, erasing, signal)) {
    const hits = hitsIn(entry, erasing)
    if (hits.length > 0) cids.push(entry.cid)
    for (const { firstUs, lastUs } of entry.expiresMs > nowMs ? [] : hits) {
      if (firstUs < erasing.fromUs) whole.fromUs = Math.min(whole.fromUs, firstUs - (firstUs % HOUR_US))
      if (lastUs >= erasing.toUs) whole.toUs = Math.max(whole.toUs, lastUs - (lastUs % HOUR_US) + HOUR_US)
    }
  }
  if (whole.fromUs === erasing.fromUs && whole.toUs === erasing.toUs) return cids
  throw new CodedError(
    'E_READINGS_EXPIRED',
    `the span covers only part of a sum of ${root.siteName}, whose readings have expired`,
    {
      hint: `such sums can be erased only as a whole; give --from ${timeText(whole.fromUs / 1000)} --to ${timeText(whole.toUs / 1000)}`,
    },
  )
}

function hitsIn(entry: SegmentEntry, erasing: Erasing): Summary[] {
  const parts = partsBySeries(entry, matcherOf(Object.fromEntries(erasing.where)))
  return [...parts.values()].flat().filter((part) => overlaps(part, erasing))
}
