import { humanDuration, printable, someOf } from '../../base/cli/text.ts'
import { rhythmText } from '../../base/cli/rhythm-text.ts'
import type { CoherenceDocument, CoherenceValue, GlobalCoherence, Outlook, LockStatus } from './schemas.ts'
import { explainUnknown, type UnknownReason } from '../phase/index.ts'

/** A lock beside a lower |T|² needs an explanation. */
const LOW_POWER = 0.9

/** Formats a T value, always with its false-alarm rate. */
export function coherenceText(value: CoherenceValue): string {
  const { magnitudeSquared, collapsed, nEff, falseAlarm } = value
  return `|T|² ${magnitudeSquared.toFixed(3)}${collapsed ? ', phase-locked' : ''} (N_eff ${nEff.toFixed(1)}, ${chance(falseAlarm)})`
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
  const why =
    collapsed && magnitudeSquared < LOW_POWER ? 'two thirds decide the lock, but |T|² is the mean of all sites: ' : ''
  return `|T|² ${magnitudeSquared.toFixed(3)}${collapsed ? ', phase-locked' : ''} (${why}${weights}${dissent}${apart}; ${alarm})${since}`
}

export function lockStatusText(standing: LockStatus, reference: CoherenceDocument['reference'] = 'oscillator'): string {
  if (standing.state === 'warming') return warmingText(standing)
  if (standing.state === 'off-rhythm' && reference === 'mesh')
    return `steady, but not in step with two thirds of the weight${measuredText(standing)}`
  if (standing.state === 'off-rhythm') return `steady, but off the nominal rhythm${measuredText(standing)}`
  if (standing.state === 'unsteady') return 'not steady: the phase jitters, or the rhythm is missing'
  return reference === 'mesh' ? 'locked' : 'locked to the oscillator'
}

export function outlookText(outlook: Outlook): string {
  const texts = {
    collapsed: 'locked',
    warming: warmingText(outlook),
    'off-rhythm': `together, but off the nominal rhythm${measuredText(outlook)}`,
    apart: 'out of step',
    'too-few': 'less than two thirds of the weight reports',
    unknown: 'not locked; this node does not hear enough of the sites to tell why',
  }
  return texts[outlook.state]
}

interface Compared {
  readonly frequencyHz: number | null
  readonly frequencyUnknown?: UnknownReason
  readonly reference: string
  readonly sites: readonly { readonly inStep: number | null }[]
}

/** The frequency of a comparison is that of its reference, which speaks for the other sites only while they are in step. */
export function referenceFrequencyText({ frequencyHz, frequencyUnknown, reference, sites }: Compared): string {
  if (frequencyUnknown !== undefined) return `; the frequency is ${explainUnknown(frequencyUnknown)}`
  if (frequencyHz === null || frequencyHz <= 0) return ''
  const isShared = sites.every(({ inStep }) => (inStep ?? 1) >= 0.5)
  return `, ${isShared ? '' : `with ${printable(reference)} `}at ${rhythmText(frequencyHz)}`
}

function warmingText({ leftS }: LockStatus | Outlook): string {
  return `warming up, about ${humanDuration(Math.ceil(leftS || 1))} left`
}

function measuredText({ frequencyHz: hertz }: LockStatus | Outlook): string {
  return hertz === null ? '' : `: measured ${rhythmText(hertz)}`
}

/** Chance that noise alone looks like this. */
export function chance(falseAlarm: number): string {
  return `false alarm ${falseAlarm === 0 ? '0' : falseAlarm.toPrecision(2)}`
}

function percent(share: number): string {
  return `${Math.round(share * 100)} %`
}
