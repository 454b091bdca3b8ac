import type { SignalComparison, SignalSite } from './routes.ts'

/** Above this chance, a value may well be noise, and the text says so. */
const DOUBTFUL = 1e-3

export function togetherText({ together, falseAlarm, compared, sites, frequencyHz }: SignalComparison): string {
  const at = frequencyHz === null || frequencyHz <= 0 ? '' : `, at ${rhythmText(frequencyHz)}`
  if (together === null) {
    const usable = sites.filter(({ state }) => state === 'running' || state === 'waiting').length
    const why = usable > 1 ? 'too few slots to compare' : `${usable} of ${sites.length} sites can be compared`
    return `unknown (${sites.length === 1 && usable === 1 ? 'only one site' : why})${at}`
  }
  const doubt = falseAlarm! > DOUBTFUL ? `; false alarm ${falseAlarm!.toPrecision(2)}` : ''
  return `${together.toFixed(3)} (${compared} of ${sites.length} sites)${at}${doubt}`
}

/** A slow rhythm is shown as its period. */
export function rhythmText(hertz: number): string {
  const short = (value: number): number => Number(value.toPrecision(5))
  return hertz >= 0.01 || hertz === 0 ? `${short(hertz)} Hz` : `a cycle of ${spanText(1000 / hertz)}`
}

export function lagText({ lag, clocksTooCoarse }: SignalSite): string {
  if (lag === null) return clocksTooCoarse ? 'unknown: clocks too coarse' : '-'
  const error = lag.errorDegrees < 1 ? lag.errorDegrees.toFixed(1) : Math.ceil(lag.errorDegrees)
  return `${fixed(lag.degrees)}° ± ${error}°, ${spanText(lag.ms)}`
}

export function spanText(ms: number): string {
  const size = Math.abs(ms)
  if (size < 1000) return `${fixed(ms)} ms`
  if (size < 120_000) return `${fixed(ms / 1000)} s`
  return size < 7_200_000 ? `${fixed(ms / 60_000)} min` : `${fixed(ms / 3_600_000)} h`
}

function fixed(value: number): string {
  return value.toFixed(1).replace(/^-(?=0\.0$)/, '')
}
