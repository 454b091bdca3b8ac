import { readEntry, type Entry } from '../entries.ts'
import { documentOf, remarkOf, SNAPSHOT_BLOCK, type Remark } from '../memory.ts'
import { entriesFrom } from '../reader.ts'
import type { ReadableJournal } from '../remote.ts'
import type { MemoryDocument } from '../schemas.ts'
import { LAST_DATE_MS } from '../store.ts'
import type { Times } from './parts.ts'

/** The entry that names a snapshot's block waits for the pin, so it can come this much later. */
const BLOCK_LATER_MS = 120_000

interface Source {
  origin?: string | undefined
  load(): Promise<ReadableJournal>
}

/**
 * Finds the snapshots in the journals and stretches of a node, oldest first. A snapshot has up to three entries, and a
 * stretch may end between them, so they are matched only when all have been read.
 */
export async function findSnapshots(
  sources: readonly Source[],
  [from, to]: Times,
  signal: AbortSignal,
): Promise<MemoryDocument[]> {
  const parts = new Map<
    string,
    { origin: string | undefined; index: number; phase?: Entry; remark?: Remark; cid?: string }
  >()
  for (const { origin, load } of sources) {
    const store = await load()
    const note = (index: number, part: object): unknown =>
      parts.set(`${origin} ${index}`, { ...parts.get(`${origin} ${index}`), origin, index, ...part })
    const notePhase = async (index: number): Promise<void> => {
      const [bytes] = index < store.first ? [] : await store.read(index)
      if (bytes !== undefined) note(index, { phase: readEntry(bytes) })
    }
    const [begin, end] = [await store.indexAt(from), await store.indexAt(Math.min(to + BLOCK_LATER_MS, LAST_DATE_MS))]
    for await (const [index, entry] of entriesFrom(store, begin, { end, kind: 'event', signal })) {
      const remark = remarkOf(entry)
      if (remark !== undefined) {
        note(index - 1, { remark })
        await notePhase(index - 1)
      }
      if (entry.kind !== 'event' || entry.type !== SNAPSHOT_BLOCK) continue
      const { index: of, cid } = (entry.data ?? {}) as { index?: unknown; cid?: unknown }
      if (typeof of === 'number' && typeof cid === 'string') note(of, { cid })
    }
    await notePhase(store.size - 1)
  }
  // Journals overlap after a restore, and the copy that was found first counts.
  const found = new Map<string, MemoryDocument>()
  for (const { origin, index, phase, remark, cid } of parts.values()) {
    if (phase?.kind !== 'phase' || remark === undefined || phase.t < from || phase.t > to) continue
    const document = { ...documentOf(index, phase, remark), ...(origin && { origin }), ...(cid && { cid }) }
    if (!found.has(`${index} ${phase.t}`)) found.set(`${index} ${phase.t}`, document)
  }
  return [...found.values()].sort((a, b) => Date.parse(a.time) - Date.parse(b.time) || a.index - b.index)
}
