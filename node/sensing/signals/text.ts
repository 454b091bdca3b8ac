import { kairos } from '../../../protocols/shared/advice.ts'
import { referenceFrequencyText } from '../coherence/index.ts'
import { spanText, tenths, withPoint } from '../../base/cli/span-text.ts'
import type { Disturbance } from '../phase/index.ts'
import { isSlowRhythm, rhythmText } from '../../base/cli/rhythm-text.ts'
import type { Gap, SignalComparison, SignalSite } from './routes.ts'

/** Above this chance, a value may well be noise, and the text says so. */
const DOUBTFUL = 1e-3

/** These subcommands are younger than `kairos signal NAME`, so a signal may have such a name. */
export const LATER_SUBCOMMANDS: readonly string[] = [
  'export',
  'import',
  'prove',
  'verify',
  'forget',
  'watch',
  'series',
  'erase',
  'set',
  'feed',
  'events',
]

export function showCommand(name: string): string {
  return kairos(`signal ${LATER_SUBCOMMANDS.includes(name) ? 'show ' : ''}${name}`, '')
}

export function togetherText(signal: SignalComparison): string {
  const { together, falseAlarm, compared, sites } = signal
  const at = referenceFrequencyText(signal)
  if (together === null) {
    const usable = sites.filter(({ state }) => state === 'running' || state === 'waiting').length
    const why = usable > 1 ? 'too few slots to compare' : `${usable} of ${sites.length} sites can be compared`
    return `unknown (${sites.length === 1 && usable === 1 ? 'only one site' : why})${at}`
  }
  const doubt = falseAlarm! > DOUBTFUL ? `; false alarm ${falseAlarm!.toPrecision(2)}` : ''
  return `${together.toFixed(3)} (${compared} of ${sites.length} sites)${at}${doubt}`
}

export function gapText({ fromMs, toMs, cause, messages }: Gap): string {
  const [from, to] = [Math.floor(fromMs / 1000), Math.ceil(toMs / 1000)].map((seconds) =>
    new Date(1000 * seconds).toISOString().replace('.000', ''),
  )
  const why = {
    away: 'the node was not connected, and the broker held no messages for it',
    session: 'the broker has lost the session',
    queue: 'the broker’s queue seems to have been full',
    dropped: `the broker has dropped about ${messages} messages`,
  }
  return `readings may be missing from ${from} to ${to}, because ${why[cause]}`
}

/** A column of frequencies keeps its trailing zeros, so that the digits of the mains line up. */
export function frequencyText(hertz: number): string {
  return isSlowRhythm(hertz) ? rhythmText(hertz) : `${hertz.toPrecision(6)} Hz`
}

export function lagText({ lag, clocksTooCoarse }: SignalSite, decimal = withPoint): string {
  if (lag === null) return clocksTooCoarse ? 'unknown: clocks too coarse' : '-'
  // An uncertainty is rounded up, and the lag itself is rounded to a tenth.
  const error =
    lag.errorDegrees < 1 ? decimal(Math.max(1, Math.ceil(10 * lag.errorDegrees)) / 10, 1) : Math.ceil(lag.errorDegrees)
  return `${tenths(lag.degrees, decimal)}° ± ${error}°, ${spanText(lag.ms, decimal)}`
}

export function formatDisturbance({ kind, size }: Omit<Disturbance, 'timeMs'>): string {
  if (kind === 'voltage') return `the voltage fell to ${Math.round(100 * size)} %`
  return kind === 'jump' ? `the phase jumped by ${Math.round(size)}°` : `the frequency changed by ${size.toFixed(2)} Hz`
}
