import { forecastSeries, longestHorizon, seasonsOf } from './mix.ts'
import { spanText } from './text.ts'

/** Growth is extended beyond the checked horizon only from a history of at least this many readings. */
const MIN_READINGS = 24

export interface Filling {
  earliestMs: number
  /** Undefined if the lower bound does not reach the limit. */
  latestMs: number | undefined
}

interface Disk {
  values: readonly number[]
  stepMs: number
  limit?: number | undefined
}

/**
 * Says when a disk will be full. A young node cannot check a forecast of a whole day, so if even the lower bound grows,
 * the bounds are extended in straight lines.
 *
 * @returns undefined if the disk is not expected to fill within `withinMs`
 */
export function fillingOf({ values, stepMs, limit }: Disk, withinMs: number): Filling | undefined {
  const horizon = Math.min(Math.ceil(withinMs / stepMs), longestHorizon(values))
  if (limit === undefined || horizon < 1) return undefined
  const last = values.findLast(Number.isFinite)!
  const { point, lower, upper } = forecastSeries(values, { horizon, seasons: seasonsOf(stepMs) })
  const isGrowing = values.length >= MIN_READINGS && lower.at(-1)! > last
  const reachMs = (path: number[]): number => {
    const at = path.findIndex((bytes) => bytes >= limit)
    if (at >= 0) return (at + 1) * stepMs
    return isGrowing ? (horizon * stepMs * (limit - last)) / (path.at(-1)! - last) : Infinity
  }
  if (reachMs(point) > withinMs) return undefined
  const latestMs = reachMs(lower)
  return { earliestMs: reachMs(upper), latestMs: Number.isFinite(latestMs) ? latestMs : undefined }
}

export function fillingText({ earliestMs, latestMs }: Filling): string {
  const [earliest, latest] = [spanText(earliestMs), latestMs === undefined ? undefined : spanText(latestMs)]
  return `full in ${earliest}${latest === undefined ? ' at the earliest' : latest === earliest ? '' : ` to ${latest}`}`
}

export function diskAction(name: string): string {
  return name === 'disk'
    ? 'raise `content.quota_bytes`, or unpin something'
    : 'free some space on the node’s file system, or give it a larger one'
}
