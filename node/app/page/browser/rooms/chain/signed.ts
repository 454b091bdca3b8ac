import type { EpochRow } from '../../../../../mesh/chain/schemas.ts'
import type { SyncOverview } from '../../../../../sensing/coherence/overview/schema.ts'
import { decimal } from '../../format.ts'
import { t } from '../../words.ts'

export interface SignedValue {
  tGlobal: number
  isLocked: boolean
}

type Signing = Pick<EpochRow, 'magnitudeSquared' | 'collapsed' | 'clocks'>

/** @returns undefined if the epoch signs no T_global of this source */
export function signedIn(epoch: Signing, source: SyncOverview['source']): SignedValue | undefined {
  if (source === 'sensors') return { tGlobal: Math.sqrt(epoch.magnitudeSquared), isLocked: epoch.collapsed }
  return epoch.clocks
}

/** An epoch has the value 0 for its sensors if there are none. */
export function sourceOf(epochs: readonly Signing[]): SyncOverview['source'] {
  return epochs.some(({ magnitudeSquared }) => magnitudeSquared > 0) ? 'sensors' : 'clocks'
}

export const titleOf = (source: SyncOverview['source']): string =>
  t(source === 'sensors' ? 'T_global of the sensors' : 'T_global of the clocks')

export function describeSigned({ tGlobal, isLocked }: SignedValue): string {
  return t(isLocked ? '{0}, locked' : '{0}, not locked', decimal(tGlobal, 2))
}
