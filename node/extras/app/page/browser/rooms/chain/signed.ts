import type { EpochRow, TGlobal } from '../../../../../../mesh/chain/schemas.ts'
import type { SyncOverview } from '../../../../../../sensing/coherence/overview/schema.ts'
import { decimal } from '../../format.ts'
import { t } from '../../words.ts'

export interface SignedValue {
  tGlobal: number
  isLocked: boolean
}

/** @returns undefined if the epoch signs no T_global of this source */
export function signedIn(epoch: EpochRow, source: SyncOverview['source']): SignedValue | undefined {
  if (source === 'clocks') return epoch.clocks
  return epoch.t === null ? undefined : { tGlobal: Math.hypot(...epoch.t), isLocked: epoch.collapsed === true }
}

export const titleOf = (source: SyncOverview['source']): string =>
  t(source === 'sensors' ? 'T_global of the sensors' : 'T_global of the clocks')

export function describeSigned({ tGlobal, isLocked }: SignedValue): string {
  return t(isLocked ? '{0}, locked' : '{0}, not locked', decimal(tGlobal, 2))
}

/** Gives for example `T_global of the clocks: 1.00, locked`. */
export function describeHeadline({ source, value, isLocked }: Omit<TGlobal, 'signal' | 'epoch'>): string {
  return `${titleOf(source)}: ${describeSigned({ tGlobal: value, isLocked })}`
}
