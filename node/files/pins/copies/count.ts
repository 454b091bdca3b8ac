// The one count of a pin's copies, which `doctor`, the alerts, `pin plan` and `stable` share.
import { EVERYWHERE } from '../../../../consensus/cell-state/index.ts'
import type { PinSummary } from '../schemas.ts'

interface Holder {
  /** Whether the holder has just said that it has the whole pin. An allocation alone is no copy. */
  isWhole: boolean
  domain: string
  sleeps?: boolean | undefined
}

/** A member that sleeps may be away at any time, so its copy is neither counted nor missed. */
export function countCopies(min: number, holders: readonly Holder[]): { wants: number; has: number } {
  const awake = holders.filter(({ sleeps }) => !sleeps)
  const whole = awake.filter(({ isWhole }) => isWhole)
  if (min === EVERYWHERE) return { wants: awake.length, has: whole.length }
  const countDomains = (some: readonly Holder[]): number => new Set(some.map(({ domain }) => domain)).size
  const wants = awake.length < holders.length ? Math.min(min, Math.max(1, countDomains(awake))) : min
  return { wants, has: countDomains(whole) }
}

export type HeldCounts = Pick<PinSummary, 'pinned' | 'underWay' | 'failed' | 'memory' | 'isChecking'>

/**
 * A member that has no work left, and as many pins as are allocated to it, need not be asked about each of them. While it
 * compares its pins with its disk, its counts may still include lost ones.
 */
export function holdsAll({ pinned, underWay, failed, memory = 0, isChecking }: HeldCounts, allocated: number): boolean {
  return !isChecking && underWay + failed === 0 && pinned + memory >= allocated
}
