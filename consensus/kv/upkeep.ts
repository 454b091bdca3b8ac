import { z } from 'zod'
import { encode } from '../../protocols/shared/dag-cbor.ts'
import { defineCommand, entries, MAX_VALUE_BYTES as CHUNK_BYTES } from '../cell-state/index.ts'
import { salt } from './commands.ts'
import { MAX_ADVANCED_REVISION } from './limits.ts'
import { decode, KeyView, sizeOf, sortable, type HiddenRecord, type HistoryRecord } from './view.ts'
import { metaToWrite, saveMeta, weightOf } from './writer.ts'

/** One command visits this many rows, so that it does not take long. A long value has a row for each chunk. */
const ROWS_AT_ONCE = 2048

/**
 * Moves a store that is behind `revision` past it. Earlier revisions then count as compacted, so a client that comes from
 * another store with one of them reads its keys again. Watches that are already open go on.
 */
export const kvAdvance = defineCommand({
  type: 'kv-advance',
  since: 7,
  schema: { salt, revision: z.int().min(1).max(MAX_ADVANCED_REVISION) },
  grows: 0,
  apply(draft, { salt, revision }) {
    const meta = metaToWrite(draft, salt)
    if (meta.revision >= revision) return { ok: true }
    // The first write marks the store as used, which fits into the reserve of a full state.
    draft.room = 1
    saveMeta(draft, { ...meta, revision: revision + 1, compacted: revision + 1 })
    return { ok: true }
  },
})

/**
 * Discards one page of the values that the compacted revision replaced or deleted. A compaction keeps the changes of that
 * revision for watches, but as in etcd nobody can read their previous values.
 */
export const kvDiscard = defineCommand({
  type: 'kv-discard',
  since: 7,
  schema: { from: z.string().regex(/^[0-9a-z]{0,32}$/) },
  grows: 0,
  apply(draft, { from }) {
    const view = new KeyView(draft.tree)
    let { eventBytes } = view.meta
    const { changes } = replacedValues(view, from)
    for (const [name, bytes, [key, after, before]] of changes) {
      const [stored, shorter] = [before![5], encode([key, after, null] satisfies HistoryRecord)]
      if (!(stored instanceof Uint8Array)) for (const [chunk] of view.rows('v', stored[0])) draft.delete(chunk)
      draft.setBytes(name, shorter)
      eventBytes += shorter.length - weightOf(bytes, before)
    }
    if (changes.length > 0) saveMeta(draft, { ...view.meta, eventBytes })
    return { ok: true }
  },
})

interface ReplacedValues {
  changes: (readonly [name: string, bytes: Uint8Array, record: HistoryRecord])[]
  /** The rows that these changes and their values take. */
  rows: number
  /** The position at which the next page begins. */
  next?: string
}

/** Finds the page that `kvDiscard` works on. It is empty while earlier changes, which use the same values, are stored. */
export function replacedValues(view: KeyView, from: string): ReplacedValues {
  const page: ReplacedValues = { changes: [], rows: 0 }
  const table = view.table('h')
  const prefix = table + sortable(Math.max(0, view.meta.compacted))
  const [oldest] = view.rows('h')
  if (oldest?.[0].startsWith(prefix) !== true) return page
  let skipped = 0
  for (const [name, bytes] of entries(view.tree, { prefix, from: prefix + from })) {
    if (page.rows + skipped >= ROWS_AT_ONCE) return { ...page, next: name.slice(prefix.length) }
    const record = decode<HistoryRecord | HiddenRecord>(bytes)
    // A value that this same revision wrote belongs to that put's event too.
    if (record.length !== 3 || record[2] === null || record[2][1] === view.meta.compacted) skipped += 1
    else {
      page.changes.push([name, bytes, record])
      page.rows += 1 + Math.floor(sizeOf(record[2]) / CHUNK_BYTES)
    }
  }
  return page
}
