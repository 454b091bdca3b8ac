import { DOUBTS, type Track, type UnknownReason } from '../../../../protocols/signals/tracks.ts'

export const UNKNOWN_REASONS = ['warming', 'unsteady', ...DOUBTS, 'clock'] as const
export type { UnknownReason }

/** @param count - returns the number of slots in a state */
export function findCommonDoubt(count: (state: Track['state']) => number): UnknownReason | undefined {
  return DOUBTS.filter((state) => count(state) > 0).sort((a, b) => count(b) - count(a))[0]
}
