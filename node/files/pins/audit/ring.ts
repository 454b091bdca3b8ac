import { CHALLENGED_AT_ONCE } from './constants.ts'

/**
 * Returns the holders that one holder challenges in a round. They follow it in the ring of all holders, and differ from
 * round to round. In each round, every copy is therefore challenged equally often, however many holders there are.
 *
 * @param holders - peer ids; if `self` is missing, it challenges as if it were among them
 * @param round - ≥ 0, the same on all holders
 */
export function challengedBy(self: string, holders: readonly string[], round: number): string[] {
  const ring = holders.filter((peerId) => peerId !== self).toSorted()
  const behind = Math.max(
    0,
    ring.findIndex((peerId) => peerId > self),
  )
  const count = Math.min(CHALLENGED_AT_ONCE, ring.length)
  return Array.from({ length: count }, (_, at) => ring[(behind + round * CHALLENGED_AT_ONCE + at) % ring.length]!)
}
