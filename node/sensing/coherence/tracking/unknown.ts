import { DOUBTS, type Track } from '../../../../protocols/signals/tracks.ts'

export const UNKNOWN_REASONS = ['warming', 'unsteady', ...DOUBTS] as const
/** Why a frequency is unknown. */
export type UnknownReason = 'warming' | 'unsteady' | 'outside-band' | 'noisy' | 'sparse' | 'no-signal'

const CAUSES: Readonly<Record<UnknownReason, string>> = {
  warming: 'there are too few slots so far',
  unsteady: 'the phase is not steady',
  'outside-band': 'the rhythm is outside the band of --rhythm',
  noisy: 'no rhythm in the band stands out from the noise',
  sparse: 'there are too few readings to count the cycles',
  'no-signal': 'the signal has no amplitude',
}

export function explainUnknown(reason: UnknownReason): string {
  return `unknown, because ${CAUSES[reason]}`
}

/** @param count - returns the number of slots in a state */
export function findCommonDoubt(count: (state: Track['state']) => number): UnknownReason | undefined {
  return DOUBTS.filter((state) => count(state) > 0).sort((a, b) => count(b) - count(a))[0]
}
