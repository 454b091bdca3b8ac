// A stamp tells, without reading a file, that it still has the bytes of an earlier reading. An empty stamp proves nothing.

export interface FileFacts {
  size: number
  ino: number
  mtimeMs: number
  ctimeMs: number
}

/** The coarsest file times in use, those of FAT, count in steps of two seconds. */
const COARSE_STEP_MS = 2000
/** Times with a fraction of a second come from the kernel's clock, which ticks at least every 16 ms. */
export const FINE_STEP_MS = 50

export const stampOf = (facts: FileFacts): string => `${facts.size}:${facts.ino}:${facts.mtimeMs}:${facts.ctimeMs}`

/** A file that was modified just now can change again without getting a new time, so its stamp proves nothing. */
export const trustedStamp = (facts: FileFacts, now: number): string =>
  Math.abs(now - facts.mtimeMs) <= COARSE_STEP_MS ? '' : stampOf(facts)

/**
 * As `trustedStamp`, for a reader that has no watch to tell it of later writes. It goes by the time of change, because a
 * program can set the time of modification back.
 *
 * @param since - a time before the file was read
 */
export function settledStamp(facts: FileFacts, since: number): string {
  // The times of exFAT count in steps of 10 ms, and its time of change may not move at all.
  const isFine = facts.ctimeMs % 10 !== 0
  if (since - facts.ctimeMs <= (isFine ? FINE_STEP_MS : COARSE_STEP_MS)) return ''
  return isFine ? stampOf(facts) : trustedStamp(facts, since)
}
