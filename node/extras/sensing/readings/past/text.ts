import { narrowTable } from '../../../../base/cli/narrow.ts'
import { counted, printable } from '../../../../base/cli/text.ts'
import { ASSUMED_ERROR_MS } from '../../../../sensing/phase/index.ts'
import { referenceFrequencyText } from '../../../../sensing/coherence/index.ts'
import { spanText, tenths, withPoint } from '../../../../base/cli/span-text.ts'
import type { ComparedSite, PastComparison } from './comparison.ts'

/** Above this chance, a value may well be noise, and the text says so. */
const DOUBTFUL = 1e-3
const SHOWN_GAPS = 3

export const timeText = (ms: number): string => new Date(Math.floor(ms)).toISOString().replace('.000', '')
export function whereText(where: Readonly<Record<string, string>> = {}): string {
  const pairs = Object.entries(where).map(([tag, value]) => `${tag}=${value}`)
  return pairs.length === 0 ? '' : ` with ${pairs.join(' and ')}`
}

const lineName = ({ name, series }: { name: string; series?: string }): string => (series ? `${name} ${series}` : name)

/** Six digits would cut the end off a meter's reading, so a large value keeps three decimals. */
function numberText(value: number | null): string {
  if (value === null) return '-'
  return String(Number(Math.abs(value) < 1000 ? value.toPrecision(6) : value.toFixed(3)))
}

export function pastText(past: PastComparison, width: number | undefined): string {
  const { kind, sites, together, compared } = past
  const reference = printable(past.reference)
  const isRhythm = kind === 'rhythm'
  const rows = sites.map((site, at) => [
    lineName(site),
    ...(isRhythm ? [at === 0 ? 'reference' : lagText(site)] : []),
    stepText(site),
    String(site.readings),
    ...(isRhythm ? [site.amplitude] : [site.min, site.mean, site.max]).map(numberText),
  ])
  const header = isRhythm
    ? ['SITE', `BEHIND ${reference}`, 'IN STEP', 'READINGS', 'AMPLITUDE']
    : ['SITE', `IN STEP WITH ${reference}`, 'READINGS', 'LEAST', 'MEAN', 'GREATEST']
  const hasSeveral = new Set(sites.map(({ peerId }) => peerId)).size < sites.length
  const why = hasSeveral
    ? 'a site has several series'
    : sites.length === 1
      ? 'only one site'
      : 'too few common slots, or no change'
  const head = together === null ? `unknown (${why})` : `${together.toFixed(3)} (${compared} of ${sites.length} sites)`
  const at = referenceFrequencyText(past)
  const table = narrowTable(header, rows, width, { drop: ['AMPLITUDE', 'LEAST', 'GREATEST'] })
  return `together: ${head}${at}\n${table}${lagCaveat(sites)}${sites.map(coverageText).join('')}`
}

function stepText({ inStep, falseAlarm, isDifferent }: ComparedSite): string {
  if (inStep === null) return isDifferent ? 'another rhythm or slot' : '-'
  return (
    inStep.toFixed(3) + (inStep > 0 && falseAlarm! > DOUBTFUL ? ` (false alarm ${falseAlarm!.toPrecision(2)})` : '')
  )
}

function lagText({ lag, clocksTooCoarse }: ComparedSite): string {
  if (lag === null) return clocksTooCoarse ? 'unknown: clocks too coarse' : '-'
  return `${tenths(lag.degrees, withPoint)}°, ${spanText(lag.ms)}`
}

function lagCaveat(sites: readonly ComparedSite[]): string {
  const lags = sites.flatMap(({ lag }) => lag ?? [])
  const lines = [
    sites.some(({ clocksTooCoarse }) => clocksTooCoarse) &&
      'At this rhythm, only readings that were kept with --times utc give a lag.',
    lags.some(({ errorDegrees }) => errorDegrees > 0) &&
      `A lag assumes that each site’s times are right within ${ASSUMED_ERROR_MS} ms, which the readings cannot show.`,
    lags.some(({ errorDegrees }) => errorDegrees === 0) &&
      'A lag is as exact as the times that the sensors or the imported files gave.',
  ]
  return lines.flatMap((line) => (line ? `${line}\n` : [])).join('')
}

function coverageText(site: ComparedSite): string {
  const [name, { firstMs, lastMs, gapCount, gaps }] = [lineName(site), site]
  if (firstMs === null) return `${printable(name)} has no readings in this span\n`
  const shown = gaps
    .slice(0, SHOWN_GAPS)
    .map(({ fromMs, toMs }) => `  gap from ${timeText(fromMs)} to ${timeText(toMs)}\n`)
  const more = gapCount > SHOWN_GAPS ? `; the first ${SHOWN_GAPS} are` : ''
  const span = `${timeText(firstMs)} to ${timeText(lastMs!)}`
  return `${printable(name)} covers ${span}, with ${gapCount === 0 ? 'no gaps' : counted(gapCount, 'gap')}${more}\n${shown.join('')}`
}
