import { TILE_WIDTH } from '../../../../consensus/tlog/index.ts'
import { readEntry, type PhaseEntry } from '../entries.ts'
import { remarkOf, SNAPSHOT, SNAPSHOT_BLOCK, type Remark } from '../memory.ts'
import { memoryKeyOf } from '../remarks/format.ts'
import type { ReadableJournal } from '../remote.ts'
import { LAST_DATE_MS } from '../store.ts'
import { findWriter, type Times } from './parts.ts'

/** The entry that names a snapshot's block waits for the pin, so it can come this much later. */
const BLOCK_LATER_MS = 120_000

interface Source {
  origin?: string | undefined
  load(): Promise<ReadableJournal>
}

/** What some entries say of the snapshot whose phase entry has this index. */
interface Piece {
  index: number
  phase?: PhaseEntry | undefined
  remark?: Remark
  cid?: string
}

export type Snapshot = Piece & { origin: string | undefined; phase: PhaseEntry; remark: Remark }

function phaseIn(bytes: Uint8Array | undefined): PhaseEntry | undefined {
  const entry = bytes && readEntry(bytes)
  return entry?.kind === 'phase' ? entry : undefined
}

/** Yields a piece for each entry about a snapshot. Searching the bytes of an entry is much faster than decoding it. */
async function* findRemarks(
  store: ReadableJournal,
  [begin, end]: readonly [number, number],
  signal: AbortSignal,
): AsyncGenerator<Piece> {
  for (let first = Math.max(begin, store.first); first < end; signal.throwIfAborted()) {
    const entries = (await store.read(first)).slice(0, end - first)
    for (const [at, bytes] of entries.entries()) {
      if (!Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).includes(SNAPSHOT)) continue
      const [entry, index] = [readEntry(bytes), first + at - 1]
      const remark = remarkOf(entry)
      if (remark !== undefined) {
        const before = entries[at - 1] ?? (index < store.first ? undefined : (await store.read(index))[0])
        yield { index, remark, phase: phaseIn(before) }
      } else if (entry.kind === 'event' && entry.type === SNAPSHOT_BLOCK) {
        const { index: of, cid } = (entry.data ?? {}) as { index?: unknown; cid?: unknown }
        if (typeof of === 'number' && typeof cid === 'string') yield { index: of, cid }
      }
    }
    // A copy may lack entries that its journal had dropped.
    first = entries.length > 0 ? first + entries.length : (Math.floor(first / TILE_WIDTH) + 1) * TILE_WIDTH
  }
}

/** Lists the key and the hash of each text that some entries of a journal name. */
export async function listNamedRemarks(
  { origin, store }: { origin: string; store: ReadableJournal },
  range: readonly [number, number],
  signal: AbortSignal,
): Promise<[key: string, hash: string][]> {
  const named: [string, string][] = []
  for await (const { index, phase, remark } of findRemarks(store, range, signal))
    if (remark?.hash !== undefined && phase !== undefined)
      named.push([memoryKeyOf(findWriter({ origin }), phase.t, index), remark.hash])
  return named
}

/**
 * Finds the snapshots in the journals and stretches of a node. A snapshot has up to three entries, and a stretch may end
 * between them, so they are matched only when all have been read.
 */
export async function findSnapshots(
  sources: readonly Source[],
  [from, to]: Times,
  signal: AbortSignal,
): Promise<Snapshot[]> {
  const pieces = new Map<string, Piece & { origin: string | undefined }>()
  for (const { origin, load } of sources) {
    const store = await load()
    const note = ({ index, phase, remark, cid }: Piece): void => {
      const known = pieces.getOrInsert(`${origin} ${index}`, { origin, index })
      Object.assign(known, phase && { phase }, remark && { remark }, cid && { cid })
    }
    const [begin, end] = [await store.indexAt(from), await store.indexAt(Math.min(to + BLOCK_LATER_MS, LAST_DATE_MS))]
    for await (const piece of findRemarks(store, [begin, end], signal)) note(piece)
    if (store.size > store.first) note({ index: store.size - 1, phase: phaseIn((await store.read(store.size - 1))[0]) })
  }
  // Journals overlap after a restore, and the copy that was found first counts.
  const found = new Map<string, Snapshot>()
  for (const { phase, remark, ...place } of pieces.values())
    if (phase !== undefined && remark !== undefined && phase.t >= from && phase.t <= to)
      found.getOrInsert(`${place.index} ${phase.t}`, { ...place, phase, remark })
  return [...found.values()]
}
