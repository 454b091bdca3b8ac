import type { NodeClock } from './node-clock.ts'

const NS_PER_MS = 1_000_000n
/** Peers accept a number that is this far ahead of their clocks. */
const TOLERATED_MS = 60_000

/**
 * Numbers the node's gossip. A number must exceed those of earlier runs, and must not lie in the future when it is read as
 * nanoseconds. The count therefore begins at the likeliest time, and begins again when that time turns out to be wrong.
 */
export function sequenceOf(
  clock: Pick<NodeClock, 'isUnconfirmed' | 'likeliest' | 'trustedMs' | 'remember'>,
): () => bigint {
  let start: { ms: number; at: number; isUnconfirmed: boolean } | undefined
  let last = 0n
  const isWrong = ({ ms, at, isUnconfirmed }: NonNullable<typeof start>): boolean =>
    ms > clock.trustedMs + TOLERATED_MS ||
    (isUnconfirmed && (!clock.isUnconfirmed || clock.likeliest() > ms + performance.now() - at + TOLERATED_MS))
  return () => {
    if (start === undefined || isWrong(start)) {
      start = {
        ms: Math.max(0, Math.floor(clock.likeliest())),
        at: performance.now(),
        isUnconfirmed: clock.isUnconfirmed,
      }
      last = BigInt(start.ms) * NS_PER_MS
      void clock.remember()
    }
    return ++last
  }
}
