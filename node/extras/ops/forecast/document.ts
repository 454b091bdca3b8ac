import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import {
  diskAction,
  fillingOf,
  fillingText,
  forecastSeries,
  longestHorizon,
  seasonsOf,
  type SeriesForecast,
  MONTH_MS,
  numberText,
  spanText,
} from '../prediction/index.ts'
import type { Forecast } from './routes.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
const MAX_HORIZON = 10_000
const MAX_RECENT = 288
/** Coherence becomes phase-locked at the first of these values, and is released below the second (docs/internals/coherence.md §6). */
const [COLLAPSE, RELEASE] = [0.95, 0.9]

export interface Subject {
  name: string
  kind: 'disk' | 'coherence' | 'other'
  stepMs: number
  endMs: number
  values: number[]
  limit?: number | undefined
  seasons?: number[] | undefined
}

export const KINDS = new Map<string, Subject['kind']>([
  ['disk', 'disk'],
  ['filesystem', 'disk'],
  ['coherence', 'coherence'],
  ['own-coherence', 'coherence'],
])

/** @param forMs - by default an hour, a day for a disk, or as far as the history allows */
export function forecastOf(subject: Subject, forMs: number | undefined): Forecast {
  const { name, kind, stepMs, endMs, values, seasons = seasonsOf(stepMs) } = subject
  const longest = Math.min(MAX_HORIZON, longestHorizon(values))
  // Months differ in length, so 31 days are one of them.
  const slack = stepMs % MONTH_MS === 0 ? (2 * DAY_MS) / stepMs : 1e-6
  const wanted = Math.max(1, Math.ceil((forMs ?? (kind === 'disk' ? DAY_MS : HOUR_MS)) / stepMs - slack))
  const horizon = forMs === undefined ? Math.min(wanted, longest) : wanted
  if (horizon < 1 || horizon > longest) throw shortHistory(subject, longest)
  const { coverage, ...paths } = forecastSeries(values, { horizon, seasons })
  const [least, greatest] = { disk: [0, Infinity], coherence: [0, 1], other: [-Infinity, Infinity] }[kind]
  const bounded = (path: number[]): number[] => path.map((value) => Math.min(greatest!, Math.max(least!, value)))
  const forecast = { point: bounded(paths.point), lower: bounded(paths.lower), upper: bounded(paths.upper), coverage }
  return {
    series: name,
    unit: kind === 'disk' ? 'bytes' : 'none',
    stepS: stepMs / 1000,
    startMs: endMs,
    recent: values
      .slice(-Math.min(MAX_RECENT, Math.max(36, 3 * horizon)))
      .map((one) => (Number.isFinite(one) ? one : null)),
    ...forecast,
    action: actionOf(subject, forecast),
  }
}

function shortHistory({ name, stepMs, values }: Subject, longest: number): CodedError {
  const readings = values.filter(Number.isFinite).length
  const gap = values.length - 1 - values.findLastIndex(Number.isFinite)
  const silence = gap > 1 && readings > 0 ? `, and none in the last ${spanText(gap * stepMs)}` : ''
  const hint =
    longest > 0
      ? `ask for at most ${spanText(longest * stepMs)}: a forecast can cover a third of the history’s length, and at most ${MAX_HORIZON} steps`
      : 'a forecast needs at least 12 readings, and recent ones'
  return new CodedError(
    'E_SHORT_HISTORY',
    `${name} has ${readings} ${readings === 1 ? 'reading' : 'readings'}, one for each ${spanText(stepMs)}${silence}`,
    { hint },
  )
}

/** The fixed table of suggested actions. */
function actionOf(subject: Subject, { point }: SeriesForecast): string | null {
  const { name, kind, stepMs, values } = subject
  const when = (test: (value: number) => boolean): string | undefined =>
    point.some(test) ? spanText((point.findIndex(test) + 1) * stepMs) : undefined
  if (kind === 'disk') {
    const filling = fillingOf(subject, Math.max(DAY_MS, point.length * stepMs))
    return filling === undefined ? null : `${fillingText(filling)}: ${diskAction(name)}`
  }
  const readings = values.filter(Number.isFinite)
  if (kind === 'coherence') {
    const isHigh = readings.at(-1)! >= RELEASE
    const time = when((value) => (isHigh ? value < RELEASE : value >= COLLAPSE))
    if (time === undefined) return null
    return isHigh
      ? `falls below ${RELEASE} in ${time}: run ${kairos('coherence')} to see which sites drift`
      : `reaches ${COLLAPSE} in ${time}: expect a phase lock`
  }
  const [least, greatest] = [readings.reduce((a, b) => Math.min(a, b)), readings.reduce((a, b) => Math.max(a, b))]
  const margin = 0.05 * (greatest - least)
  const time = when((value) => value < least - margin || value > greatest + margin)
  const range = [least, greatest].map((value) => numberText(value, greatest - least)).join(' to ')
  return time === undefined ? null : `leaves its range so far (${range}) in ${time}: check what it measures`
}
