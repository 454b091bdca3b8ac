import { narrowTable } from '../../../base/cli/narrow.ts'
import { counted, printable } from '../../../base/cli/text.ts'
import { rhythmText, spanText } from '../../coherence/index.ts'
import type { ComparedSite, PastComparison } from './compare.ts'

/** Above this chance, a value may well be noise, and the text says so. */
const DOUBTFUL = 1e-3
const SHOWN_GAPS = 3

export const timeText = (ms: number): string => new Date(Math.floor(ms)).toISOString().replace('.000', '')
const numberText = (value: number | null): string => (value === null ? '-' : String(Number(value.toPrecision(6))))

export function pastText(past: PastComparison, width: number | undefined): string {
  const { kind, sites, together, compared, frequencyHz } = past
  const reference = printable(past.reference)
  const isRhythm = kind === 'rhythm'
  const rows = sites.map((site, at) => [
    site.name,
    ...(isRhythm ? [at === 0 ? 'reference' : lagText(site)] : []),
    stepText(site),
    String(site.readings),
    ...(isRhythm ? [site.amplitude] : [site.min, site.mean, site.max]).map(numberText),
  ])
  const header = isRhythm
    ? ['SITE', `BEHIND ${reference}`, 'IN STEP', 'READINGS', 'AMPLITUDE']
    : ['SITE', `IN STEP WITH ${reference}`, 'READINGS', 'LEAST', 'MEAN', 'GREATEST']
  const why = sites.length === 1 ? 'only one site' : 'too few common slots, or no change'
  const head = together === null ? `unknown (${why})` : `${together.toFixed(3)} (${compared} of ${sites.length} sites)`
  const at = frequencyHz === null || frequencyHz <= 0 ? '' : `, at ${rhythmText(frequencyHz)}`
  const table = narrowTable(header, rows, width, { drop: ['AMPLITUDE', 'LEAST', 'GREATEST'] })
  return `together: ${head}${at}\n${table}${sites.map(coverageText).join('')}`
}

function stepText({ inStep, falseAlarm, isDifferent }: ComparedSite): string {
  if (inStep === null) return isDifferent ? 'another rhythm or slot' : '-'
  return (
    inStep.toFixed(3) + (inStep > 0 && falseAlarm! > DOUBTFUL ? ` (false alarm ${falseAlarm!.toPrecision(2)})` : '')
  )
}

function lagText({ lag }: ComparedSite): string {
  return lag === null ? '-' : `${(Math.abs(lag.degrees) < 0.05 ? 0 : lag.degrees).toFixed(1)}°, ${spanText(lag.ms)}`
}

function coverageText({ name, firstMs, lastMs, gapCount, gaps }: ComparedSite): string {
  if (firstMs === null) return `${printable(name)} has no readings in this span\n`
  const shown = gaps
    .slice(0, SHOWN_GAPS)
    .map(({ fromMs, toMs }) => `  gap from ${timeText(fromMs)} to ${timeText(toMs)}\n`)
  const more = gapCount > SHOWN_GAPS ? `; the first ${SHOWN_GAPS} are` : ''
  const span = `${timeText(firstMs)} to ${timeText(lastMs!)}`
  return `${printable(name)} covers ${span}, with ${gapCount === 0 ? 'no gaps' : counted(gapCount, 'gap')}${more}\n${shown.join('')}`
}
