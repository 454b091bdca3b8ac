import type { Tree } from '../../../../../consensus/cell-state/index.ts'
import { records, type AgreedRecord } from '../commands.ts'

/** Each block counts with this much more than its size, because its pin takes room in the agreed state. */
const PIN_BYTES = 1024
const MAX_PAIRS = 32

export function keysOfSite(tree: Tree, site: string): string[] {
  return records
    .keys(tree)
    .filter((key) => key.endsWith(`/${site}`))
    .toArray()
}

/** Returns the room that the records of a site take at a time. */
export function usedBy(tree: Tree, site: string, nowMs: number): number {
  return keysOfSite(tree, site).reduce((sum, key) => sum + bytesOf(records.get(tree, key)!, nowMs), 0)
}

export function bytesOf({ indexBytes, expiring }: Omit<AgreedRecord, 'root'>, nowMs: number): number {
  return expiring.reduce((sum, [atMs, bytes]) => sum + (atMs > nowMs ? bytes : 0), indexBytes)
}

export function roomOf(sizes: Iterable<number>): number {
  return [...sizes].reduce((sum, size) => sum + size + PIN_BYTES, 0)
}

/** Takes away bytes that were added with this time, and may have been merged into a later pair. */
export function withoutExpiring(
  pairs: AgreedRecord['expiring'],
  [expiresMs, bytes]: AgreedRecord['expiring'][number],
): AgreedRecord['expiring'] {
  let left = bytes
  return pairs.map(([atMs, size]) => {
    const taken = atMs < expiresMs ? 0 : Math.min(left, size)
    left -= taken
    return [atMs, size - taken]
  })
}

/** Adds bytes that expire. If the list is full, the two smallest neighbours merge, and both count until the later time. */
export function withExpiring(
  pairs: AgreedRecord['expiring'],
  added: AgreedRecord['expiring'][number],
  nowMs: number,
): AgreedRecord['expiring'] {
  const all = [...pairs, added].filter(([atMs, bytes]) => atMs > nowMs && bytes > 0).sort(([a], [b]) => a - b)
  if (all.length <= MAX_PAIRS) return all
  const sums = all.slice(1).map(([, bytes], at) => bytes + all[at]![1])
  const at = sums.indexOf(Math.min(...sums))
  return all.toSpliced(at, 2, [all[at + 1]![0], sums[at]!])
}
