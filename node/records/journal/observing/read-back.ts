import { isIncluded, leafHash, TILE_WIDTH, type Checkpoint } from '../../../../consensus/tlog/index.ts'
import { JOURNAL_PACE_S } from '../../../sensing/phase/index.ts'
import { LAYERS, readEntry, type Entry } from '../entries.ts'
import { isGap, isStop, LONGEST_SILENCE_MS } from '../memory.ts'
import type { JournalStore } from '../store.ts'

export const OBSERVATION = 'observation'
/** A node with a signal writes a phase entry three times in this time. */
const SIGNAL_GAP_MS = 3000 * JOURNAL_PACE_S

/** What the entries that were read so far add up to. Times are in Unix ms. */
export interface Tally {
  since?: number
  last?: { time: number; isStop: boolean }
  upMs: number
  /** By layer, the number of entries and the time of the last one. */
  layers: Record<string, [entries: number, time: number]>
  /** The last phase entry with a value, unless the signal has ended or the node has restarted since. */
  signalAt?: number | undefined
  /** When the last gap in the signal began. */
  gapAt?: number | undefined
}

/**
 * Reads a bundle from the disk, and checks it against a head.
 *
 * @returns its entries, which are none if it was pruned, or what is wrong with it
 */
export async function checkBundle(
  store: JournalStore,
  index: number,
  head: Checkpoint,
): Promise<readonly Uint8Array[] | string> {
  const first = index * TILE_WIDTH
  const width = Math.min(TILE_WIDTH, head.size - first)
  const [entries, hashes] = [(await store.readBack(index)).slice(0, width), await store.tile(0, index)]
  // A bundle is marked as pruned on the disk before the store knows it, so only the next observation can tell.
  if (first < store.first || (entries.length === 0 && store.isPruning)) return []
  if (entries.length < width) return `the entries ${first} to ${first + width - 1} cannot all be read`
  const changed = entries.findIndex((bytes, at) => !Buffer.from(leafHash(bytes)).equals(hashes[at] ?? Buffer.of()))
  if (changed >= 0) return `entry ${first + changed} is not the one that this node signed`
  // The proof of one entry is made of all other hashes of its tile.
  const proof = await store.tree.inclusion(first, head.size)
  if (isIncluded({ leaf: hashes[0]!, index: first, proof }, head)) return entries
  return `the hashes of the entries from ${first} on do not lead to the head that this node signed`
}

export function countEntry(tally: Tally, bytes: Uint8Array): void {
  const entry = readEntry(bytes)
  const { t: time } = entry
  const layer = entry.kind === 'event' && entry.type === OBSERVATION ? 'meta' : LAYERS[entry.kind]
  tally.layers[layer] = [(tally.layers[layer]?.[0] ?? 0) + 1, time]
  tally.since ??= time
  const { last } = tally
  if (last === undefined || last.isStop || isGap(entry)) tally.signalAt = undefined
  else if (time - last.time <= LONGEST_SILENCE_MS) tally.upMs += Math.max(0, time - last.time)
  tally.last = { time, isStop: isStop(entry) }
  followSignal(tally, entry)
}

function followSignal(tally: Tally, entry: Entry): void {
  if (entry.kind !== 'phase') return
  const { signalAt } = tally
  if (signalAt !== undefined && (entry.own === null || entry.t - signalAt > SIGNAL_GAP_MS)) tally.gapAt = signalAt
  tally.signalAt = entry.own === null ? undefined : entry.t
}
