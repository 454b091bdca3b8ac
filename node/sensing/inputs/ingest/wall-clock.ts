import type { Zone } from '../../../base/host/time-zone.ts'

const [DAY_S, HOUR_S] = [86_400, 3600]
/** The weeks on whose Sundays Europe, North America or Australasia change their clocks, as 100 × month + first day. */
const FORWARD_WEEKS = [308, 325, 401, 924, 1001]
const BACK_WEEKS = [325, 401, 924, 1025, 1101]
/** A smaller step back is a correction of the clock. */
const LEAST_BACK_S = 300

/**
 * Converts local times to a continuous time. A wall clock starts over at midnight, and with daylight saving time goes
 * forward an hour in spring and back in autumn. Without a zone, such a change is inferred from the times.
 */
export class WallClock {
  /** The local time of the first row after an inferred change. */
  changedAt: number | undefined
  /** If the times are kept, the caller places a time that occurs twice: `next` gives the earlier one, and this is the later. */
  second: number | undefined
  readonly #zone: Zone | undefined
  readonly #keepsTimes: boolean
  #last = -Infinity
  #step = NaN
  #shift = 0

  constructor(zone: Zone | undefined, keepsTimes = false) {
    this.#keepsTimes = keepsTimes
    this.#zone = zone
  }

  get hasZone(): boolean {
    return this.#zone !== undefined
  }

  next(wall: number, hasDate: boolean): number {
    if (!hasDate && wall + this.#shift < this.#last - DAY_S / 2) this.#shift += DAY_S
    const time = !hasDate ? wall + this.#shift : this.#zone ? this.#zoned(wall, this.#zone) : this.#inferred(wall)
    if (time > this.#last) {
      this.#step = time - this.#last
      this.#last = time
    }
    return time
  }

  #zoned(wall: number, zone: Zone): number {
    const [first = NaN, second = first] = zone.timesOf(wall)
    this.second = second
    if (this.#keepsTimes) return first
    // A time that repeats is the second hour in an hourly file, and otherwise a row of the same packet.
    return first > this.#last || (first === this.#last && this.#step < HOUR_S) ? first : second
  }

  #inferred(wall: number): number {
    const change = this.#change(wall)
    if (change !== 0) this.changedAt ??= wall
    return wall + (this.#shift += change)
  }

  /** @returns what makes up for a change of the clocks just before this time; usually 0 */
  #change(wall: number): number {
    const last = this.#last - this.#shift
    const ahead = wall - last - this.#step
    const isInStep = Math.abs(Math.abs(ahead) - HOUR_S) <= Math.min(this.#step / 2, 60) && this.#step <= DAY_S / 2
    const isHourAgain = last - wall >= LEAST_BACK_S && Math.floor(last / HOUR_S) === Math.floor(wall / HOUR_S)
    if (isHourAgain || (isInStep && ahead < 0)) return isNightOf(BACK_WEEKS, wall) ? HOUR_S : 0
    return isInStep && isNightOf(FORWARD_WEEKS, wall) ? -HOUR_S : 0
  }
}

function isNightOf(weeks: readonly number[], wall: number): boolean {
  const date = new Date(wall * 1000)
  const day = 100 * (date.getUTCMonth() + 1) + date.getUTCDate()
  return date.getUTCDay() === 0 && date.getUTCHours() <= 4 && weeks.some((first) => day >= first && day < first + 7)
}
