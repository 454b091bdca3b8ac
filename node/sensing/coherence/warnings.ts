import { countsSites } from '../../../consensus/chain/sites.ts'
import { someOf } from '../../base/cli/text.ts'
import type { EarlyContext } from '../../base/host/node-context.ts'
import { omegaText } from '../../base/cli/rhythm-text.ts'
import type { ReportPool } from './reports/reports.ts'
import type { CoherenceService } from './service.ts'

/** A relative tolerance, because a period in seconds does not determine the last bits of ω. */
const OMEGA_TOLERANCE = 1e-9

/** What `kairos status` says about a signal that is missing, damaged or not comparable. */
export function warningsOf(
  { membership, chain }: EarlyContext,
  coherence: CoherenceService,
  pool: ReportPool,
): string[] {
  const warnings: string[] = []
  const own = coherence.feed?.omega ?? 0
  const shared = membership.genesis.omega
  const { state, error, badSamples } = coherence.signal
  if (countsSites(chain.state.policy)) {
    const { rhythm = 0, otherRhythm = [] } = pool.global()
    if (otherRhythm.length > 0)
      warnings.push(
        `these nodes do not use the mesh's rhythm (${omegaText(rhythm)}) and count as zero: ${someOf(otherRhythm)}`,
      )
  } else if (state !== 'none' && Math.abs(own - shared) > OMEGA_TOLERANCE * shared && chain.summary().operators > 1) {
    warnings.push(
      `this node's rhythm (${omegaText(own)}) differs from the mesh's (${omegaText(shared)}), so their phases cannot be compared`,
    )
  }
  if (state === 'ended') warnings.push('the signal has ended: this node reports no coherence')
  if (state === 'running' && !coherence.isLive) warnings.push('the signal is silent: this node reports no coherence')
  if (error !== undefined) warnings.push(`the signal failed: ${error.message} (${error.hint ?? error.code})`)
  if (badSamples > 0) warnings.push(`${badSamples} samples could not be read and count as lost`)
  return warnings
}
