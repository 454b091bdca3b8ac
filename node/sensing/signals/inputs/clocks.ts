import { formatOffset } from '../../../base/cli/span-text.ts'
import { UNSET_YEARS } from '../../coherence/index.ts'

const [DAY_S, YEAR_S] = [86_400, 31_557_600]
/** Unix time in 1973. An earlier time comes from an unset clock, or was sent in another unit. */
export const LEAST_DATE_S = 1e8
/** Many clocks start at the year in which their firmware was written. Only a push can bring older readings. */
const MAX_AGE_YEARS = 5
const UNSET_SPANS = UNSET_YEARS.map((year) => [year, Date.UTC(year) / 1000] as const)

/** Judges the times of a signal's pushed readings. Times in the future are left to the signal. */
export class PushedTimes {
  #last = NaN

  /** @returns why the time is not believed */
  problemOf(time: number): string | undefined {
    if (time < LEAST_DATE_S) return 'is before 1973'
    // A history passes through such a year, whereas an unset clock jumps there. Time zones can make it a day early.
    if (!(Math.abs(time - this.#last) < 2 * YEAR_S))
      for (const [year, from] of UNSET_SPANS)
        if (time >= from - DAY_S && time < from + 32 * DAY_S)
          return `is at the beginning of ${year}, as on a clock that has not been set`
    if (!Number.isNaN(time)) this.#last = time
    return undefined
  }
}

/** @returns why the time of a message that arrives now is not believed */
export function liveTimeProblem(time: number, now: number): string | undefined {
  if (time > now + DAY_S) return `is more than a day ahead (${formatOffset(time - now)})`
  return time < now - MAX_AGE_YEARS * YEAR_S
    ? `is more than ${MAX_AGE_YEARS} years ago (${formatOffset(now - time)})`
    : undefined
}
