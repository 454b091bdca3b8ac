/** Doubles a pause with each attempt, up to a limit. Attempts count from 0. */
export function backoffMs(attempt: number, firstMs: number, lastMs: number, factor = 2): number {
  return Math.min(firstMs * factor ** Math.min(attempt, 64), lastMs)
}

/** Picks a pause between half and all of `ms`, so that those who failed together do not retry together. */
export function jittered(ms: number, random = Math.random()): number {
  return ms * (0.5 + random / 2)
}
