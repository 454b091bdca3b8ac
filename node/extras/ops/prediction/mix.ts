import { CodedError } from '../../../../protocols/shared/errors.ts'
import { membersOf, type Member } from './members.ts'
import { MONTH_MS } from './text.ts'

const LEVEL = 0.95
const ORIGINS = 40
const MIN_SPACING = 12
const DISCOUNT = 0.95
const SHARPNESS = 4
/** A backtest checks at most this many steps of the horizon, so a long horizon costs no more than a short one. */
const MAX_CHECKED = 48
/** How far one backtest's share of misses moves the level (adaptive conformal inference). */
const ADAPTATION = 0.02
/** An interval is not checked before this many errors are behind it. */
const MIN_ERRORS = 8
const MIN_READINGS = 12

export interface ForecastOptions {
  horizon: number
  /** The lengths of the rhythms that the series may have, in steps, such as a day and a week. */
  seasons: readonly number[]
}

export interface SeriesForecast {
  /** One number for each step of the horizon. */
  point: number[]
  /** The bounds of the 95 % interval. */
  lower: number[]
  upper: number[]
  /** How often such intervals held in the backtest, in which each used only what was known at its time. */
  coverage: { held: number; of: number }
}

/** The forecasts that were made from one point of the past. */
interface Trial {
  known: number
  /** The mean absolute error of each member. */
  losses: number[]
  /** The absolute errors of the mix, for each quarter of the horizon. */
  errors: number[][]
}

/** The longest horizon that a series allows: a third of its readings, less the gap at its end. */
export function longestHorizon(values: ArrayLike<number>): number {
  const all = Array.from(values)
  const readings = all.filter(Number.isFinite).length
  const gap = all.length - 1 - all.findLastIndex(Number.isFinite)
  return readings < MIN_READINGS ? 0 : Math.max(0, Math.floor(readings / 3) - gap)
}

/**
 * Forecasts an evenly spaced series with a mix of simple forecasters, weighted by their errors in a backtest.
 *
 * @param values - a value that is not finite is a gap
 * @throws {CodedError} E_SHORT_HISTORY if the horizon is longer than `longestHorizon`
 */
export function forecastSeries(values: ArrayLike<number>, { horizon, seasons }: ForecastOptions): SeriesForecast {
  if (!(horizon >= 1 && horizon <= longestHorizon(values)))
    throw new CodedError('E_SHORT_HISTORY', `a forecast of ${horizon} steps needs three times as many readings`)
  const all = Float64Array.from(values)
  const end = all.findLastIndex(Number.isFinite) + 1
  const actual = all.subarray(all.findIndex(Number.isFinite), end)
  const gap = all.length - end
  const reach = horizon + gap
  const origins = originsOf(actual.length, reach, seasons)
  const members = membersOf(filled(actual, seasons[0] ?? 0), seasons, origins[0]!)
  const { trials, level, coverage } = backtest(actual, members, origins, reach)
  const mix = mixOf(members, weightsOf(trials, members.length), actual.length)
  const widths = widthsOf(trials, level)
  const steps = Array.from({ length: horizon }, (_, at) => gap + at + 1)
  const point = steps.map(mix)
  const bound = (sign: number) => steps.map((ahead, at) => point[at]! + sign * widths[quarterOf(ahead, reach)]!)
  return { point, lower: bound(-1), upper: bound(1), coverage }
}

/** The origins leave room before them for each season of which there is enough history. */
function originsOf(length: number, reach: number, seasons: readonly number[]): number[] {
  const last = length - reach
  const room = seasons.flatMap((season) => [season + 1, 2 * season + 1]).filter((needed) => needed <= 0.6 * last)
  const first = Math.max(3, Math.ceil(last / 4), ...room)
  const spacing = Math.max(1, Math.min(Math.max(MIN_SPACING, reach >> 2), Math.floor((last - first) / (ORIGINS - 1))))
  return Array.from({ length: ORIGINS }, (_, at) => last - (ORIGINS - 1 - at) * spacing).filter((at) => at >= first)
}

/** Members read a gap as the reading before it, changed as it changed a season earlier. No error is measured in a gap. */
function filled(actual: Float64Array, season: number): Float64Array {
  const y = Float64Array.from(actual)
  for (let at = 1; at < y.length; at++) {
    if (Number.isFinite(y[at])) continue
    y[at] = y[at - 1]! + (season > 1 && at > season ? y[at - season]! - y[at - season - 1]! : 0)
  }
  return y
}

function backtest(actual: Float64Array, members: Member[], origins: number[], reach: number) {
  const count = Math.min(reach, MAX_CHECKED)
  const checked = Array.from({ length: count }, (_, at) => Math.round(((at + 1) * reach) / count))
  const trials: Trial[] = []
  const coverage = { held: 0, of: 0 }
  let level = LEVEL
  for (const known of origins) {
    const steps = checked.filter((ahead) => Number.isFinite(actual[known - 1 + ahead]))
    if (steps.length === 0) continue
    const missBy = (predict: (ahead: number) => number) =>
      steps.map((ahead) => Math.abs(actual[known - 1 + ahead]! - predict(ahead)))
    const losses = members.map((member) => missBy(member(known)).reduce((sum, miss) => sum + miss) / steps.length)
    const ended = trials.filter((trial) => trial.known + reach <= known)
    const misses = ended.length === 0 ? [] : missBy(mixOf(members, weightsOf(ended, members.length), known))
    const errors = [0, 1, 2, 3].map((quarter) => misses.filter((_, at) => quarterOf(steps[at]!, reach) === quarter))
    trials.push({ known, losses, errors })
    if (ended.reduce((sum, trial) => sum + trial.errors[3]!.length, 0) < MIN_ERRORS) continue
    const widths = widthsOf(ended, level)
    const held = misses.filter((miss, at) => miss <= widths[quarterOf(steps[at]!, reach)]!).length
    coverage.held += held
    coverage.of += misses.length
    level = Math.min(1, level + ADAPTATION * (LEVEL - held / misses.length))
  }
  return { trials, level, coverage }
}

function weightsOf(trials: readonly Trial[], count: number): number[] {
  const losses = Array.from({ length: count }, (_, member) =>
    trials.reduce((sum, trial) => DISCOUNT * sum + trial.losses[member]!, 0),
  )
  const least = Math.min(...losses)
  const weights = losses.map((loss) => (loss === least ? 1 : (least / loss) ** SHARPNESS))
  const total = weights.reduce((sum, weight) => sum + weight)
  return weights.map((weight) => weight / total)
}

function mixOf(members: Member[], weights: number[], known: number): (ahead: number) => number {
  const predictors = members.map((member) => member(known))
  // Differences from one member are summed, so that members which agree give exactly their value.
  return (ahead) => {
    const base = predictors[0]!(ahead)
    return predictors.reduce((sum, predict, at) => sum + weights[at]! * (predict(ahead) - base), base)
  }
}

/** The conformal quantile of the errors in each quarter. A quarter without errors takes those of the whole horizon. */
function widthsOf(trials: readonly Trial[], level: number): number[] {
  const mixed = trials.flatMap(({ errors }) => errors.flat())
  const all = mixed.length > 0 ? mixed : trials.flatMap(({ losses }) => losses)
  return [0, 1, 2, 3].map((quarter) => {
    const own = trials.flatMap(({ errors }) => errors[quarter]!)
    const sorted = Float64Array.from(own.length > 0 ? own : all).sort()
    return sorted[Math.min(sorted.length, Math.ceil(level * (sorted.length + 1))) - 1]!
  })
}

function quarterOf(ahead: number, reach: number): number {
  return Math.ceil((4 * ahead) / reach) - 1
}

/** A day and a week in steps, as far as they are whole numbers of steps. */
export function seasonsOf(stepMs: number): number[] {
  const lengths = (stepMs % MONTH_MS === 0 ? [12 * MONTH_MS] : [86_400_000, 604_800_000]).map((ms) => ms / stepMs)
  return lengths
    .filter((length) => length > 1.5 && Math.abs(length - Math.round(length)) < 1e-3 * length)
    .map(Math.round)
}
