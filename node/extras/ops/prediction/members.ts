/** Predicts the reading `ahead` steps after the first `known` ones. `ahead` starts at 1. */
export type Member = (known: number) => (ahead: number) => number

/** How much of the newest residual is left after one step. */
const DAMPINGS = [0.9, 1]
const MEDIAN_SEASONS = 7
const DRIFT_SEASONS = 3

/**
 * The simple forecasters that are mixed.
 *
 * @param y - a series without gaps
 * @param first - the least number of readings that a member is asked to forecast from
 */
export function membersOf(y: Float64Array, seasons: readonly number[], first: number): Member[] {
  const seasonal = seasons.flatMap((season) => {
    if (season < 2 || first <= season) return []
    const bases = [lastSeason(y, season), ...(first > 2 * season ? [withDrift(y, season), medianOf(y, season)] : [])]
    return bases.flatMap((base) => DAMPINGS.map((damping) => corrected(y, base, damping)))
  })
  return [...seasonal, lastValue(y), meanOf(y, 8), meanOf(y, 288), trendOf(y, 12), trendOf(y, 288)]
}

/** A base predicts the reading at `at` from earlier seasons, using only readings before `known`. */
type Base = (known: number, at: number) => number

function seasonsBack(known: number, at: number, season: number): number {
  return Math.max(1, Math.ceil((at - known + 1) / season))
}

function lastSeason(y: Float64Array, season: number): Base {
  return (known, at) => y[at - season * seasonsBack(known, at, season)]!
}

/** Each place in the season goes on changing as it has over the last seasons. */
function withDrift(y: Float64Array, season: number): Base {
  return (known, at) => {
    const back = seasonsBack(known, at, season)
    const last = at - season * back
    const span = Math.min(DRIFT_SEASONS, Math.floor(last / season))
    return y[last]! + (back * (y[last]! - y[last - span * season]!)) / span
  }
}

function medianOf(y: Float64Array, season: number): Base {
  return (known, at) => {
    const values: number[] = []
    for (let k = at - season * seasonsBack(known, at, season); k >= 0 && values.length < MEDIAN_SEASONS; k -= season)
      values.push(y[k]!)
    values.sort((a, b) => a - b)
    return (values[(values.length - 1) >> 1]! + values[values.length >> 1]!) / 2
  }
}

function corrected(y: Float64Array, base: Base, damping: number): Member {
  return (known) => {
    const residual = y[known - 1]! - base(known - 1, known - 1)
    return (ahead) => base(known, known - 1 + ahead) + residual * damping ** ahead
  }
}

function lastValue(y: Float64Array): Member {
  return (known) => () => y[known - 1]!
}

function meanOf(y: Float64Array, length: number): Member {
  return (known) => {
    const recent = y.subarray(Math.max(0, known - length), known)
    const mean = recent.reduce((sum, value) => sum + value, 0) / recent.length
    return () => mean
  }
}

function trendOf(y: Float64Array, length: number): Member {
  return (known) => {
    const span = Math.min(length, known - 1)
    const slope = (y[known - 1]! - y[known - 1 - span]!) / span
    return (ahead) => y[known - 1]! + slope * ahead
  }
}
