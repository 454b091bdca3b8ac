import { someOf } from '../../base/cli/text.ts'
import type { CoherenceValue, GlobalCoherence } from './schemas.ts'

/** Formats a T value, always with its false-alarm rate. */
export function coherenceText(value: CoherenceValue): string {
  const { magnitudeSquared, collapsed, nEff, falseAlarm } = value
  return `|T|² ${magnitudeSquared.toFixed(3)}${collapsed ? ', collapsed' : ''} (N_eff ${nEff.toFixed(1)}, ${chance(falseAlarm)})`
}

export function globalText(value: GlobalCoherence): string {
  if (value.isUnknown) return 'unknown, because this node does not hear enough of the mesh'
  const { magnitudeSquared, collapsed, weightReporting, weightAgreeing, dissenters, falseAlarm } = value
  const dissent = dissenters.length === 0 ? '' : `, dissent: ${someOf(dissenters)}`
  const { otherRhythm = [], asOf } = value
  const apart = otherRhythm.length === 0 ? '' : `, on another rhythm: ${someOf(otherRhythm)}`
  const alarm = value.isFalseAlarmUnknown ? 'a full node shows the false-alarm rate' : chance(falseAlarm)
  const since = asOf === undefined ? '' : `, as of epoch ${asOf.epoch} at ${asOf.time.replace(/\.\d+Z$/, 'Z')}`
  const weights = `${percent(weightReporting)} of the weight reports, ${percent(weightAgreeing)} agrees`
  return `|T|² ${magnitudeSquared.toFixed(3)}${collapsed ? ', collapsed' : ''} (${weights}${dissent}${apart}; ${alarm})${since}`
}

/** Chance that noise alone looks like this. */
export function chance(falseAlarm: number): string {
  return `false alarm ${falseAlarm === 0 ? '0' : falseAlarm.toPrecision(2)}`
}

function percent(share: number): string {
  return `${Math.round(share * 100)} %`
}
