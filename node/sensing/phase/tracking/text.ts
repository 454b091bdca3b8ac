import type { UnknownReason } from './unknown.ts'

const CAUSES: Readonly<Record<UnknownReason, string>> = {
  warming: 'there are too few slots so far',
  unsteady: 'the phase is not steady',
  clock: 'the readings arrive too unevenly to tell the rate of their counted times',
  'outside-band': 'the rhythm is outside the band that this signal can follow',
  noisy: 'no rhythm in the band stands out from the noise',
  sparse: 'there are too few readings to count the cycles',
  'no-signal': 'the signal has no amplitude',
}

export function explainUnknown(reason: UnknownReason): string {
  return `unknown, because ${CAUSES[reason]}`
}
