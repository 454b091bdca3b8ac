import { someOf } from '../../base/cli/text.ts'
import { omegaText } from '../../base/cli/rhythm-text.ts'
import type { ReportPool } from './reports/reports.ts'
import type { CoherenceService } from './service.ts'

/** What `kairos status` says about a signal that is missing, damaged or not comparable. */
export function warningsOf(coherence: CoherenceService, pool: ReportPool): string[] {
  const warnings: string[] = []
  const { state, error, badSamples } = coherence.signal
  const { rhythm = 0, otherRhythm = [] } = pool.global()
  if (otherRhythm.length > 0)
    warnings.push(
      `these nodes do not use the mesh's rhythm (${omegaText(rhythm)}) and count as zero: ${someOf(otherRhythm)}`,
    )
  if (state === 'ended') warnings.push('the signal has ended: this node reports no coherence')
  if (state === 'running' && !coherence.isLive) warnings.push('the signal is silent: this node reports no coherence')
  if (error !== undefined) warnings.push(`the signal failed: ${error.message} (${error.hint ?? error.code})`)
  if (badSamples > 0) warnings.push(`${badSamples} samples could not be read and count as lost`)
  return warnings
}
