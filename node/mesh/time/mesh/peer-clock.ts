import type { Exchange } from '../../../../protocols/time/index.ts'
import { clamp } from './line.ts'

const MAX_BURSTS = 16
/** Two monotonic clocks are assumed to differ in speed by no more than this. */
const MAX_SKEW = 500e-6
/** Their difference in speed is assumed to change by no more than this while bursts are kept. */
const WANDER = 5e-6
/** An old ping is preferred to a new one only if it was quicker by this share of its age. */
const AGE_PENALTY = 15e-6

/** At the moment `at` of our clock, the offset of the peer's clock was at most, or at least, `offset`. */
interface Limit {
  at: number
  offset: number
}

/** The quickest question and the quickest answer of a burst. */
interface Burst {
  upper: Limit
  lower: Limit
}

type Range = [low: number, high: number]

/**
 * The offset of a peer's monotonic clock from ours. A packet cannot arrive before it was sent, so each question gives an
 * upper limit and each answer a lower one, however the delay is split between the two directions.
 */
export class PeerClock {
  #bursts: Burst[] = []
  #skews: Range = [-MAX_SKEW, MAX_SKEW]
  /** The best estimate of how much faster the peer's clock runs. */
  skew = 0
  /** The shortest round trip of the last burst. */
  delayMs = 0

  /** @returns false if the burst is impossible and was discarded */
  add(exchanges: readonly Exchange[]): boolean {
    const possible = exchanges.filter((one) => one.sent >= one.received && delayOf(one) >= 0)
    if (possible.length === 0) return false
    const burst = {
      upper: least(
        possible.map(({ asked, received }) => ({ at: asked, offset: received - asked })),
        ({ offset }) => offset,
      ),
      lower: least(
        possible.map(({ sent, answered }) => ({ at: answered, offset: sent - answered })),
        ({ offset }) => -offset,
      ),
    }
    // If the burst contradicts the earlier ones, one of the machines was restarted or suspended.
    if (!this.#adopt([...this.#bursts.slice(1 - MAX_BURSTS), burst]) && !this.#adopt([burst])) return false
    this.delayMs = Math.min(...possible.map(delayOf))
    return true
  }

  /** The best estimate of the offset. It assumes that the quickest packets took equally long in both directions. */
  offsetAt(now: number): number {
    const penalty = Math.min(AGE_PENALTY, (this.#skews[1] - this.#skews[0]) / 2 - WANDER / 2)
    const upper = least(this.#bursts, (burst) => project(burst.upper, this.skew + penalty, now)).upper
    const lower = least(this.#bursts, (burst) => -project(burst.lower, this.skew - penalty, now)).lower
    return (project(upper, this.skew, now) + project(lower, this.skew, now)) / 2
  }

  /** Limits that the offset stays within from `now` to `until`, once `slope` times the time since `now` is added to it. */
  rangeOver(now: number, until: number, slope: number): Range {
    const [slowest, fastest] = [this.#skews[0] - WANDER, this.#skews[1] + WANDER]
    const low = Math.max(...this.#bursts.map(({ lower }) => project(lower, slowest, now)))
    const high = Math.min(...this.#bursts.map(({ upper }) => project(upper, fastest, now)))
    return [low + Math.min(0, slowest + slope) * (until - now), high + Math.max(0, fastest + slope) * (until - now)]
  }

  /** Keeps the bursts if a steady clock can explain all of them. */
  #adopt(bursts: Burst[]): boolean {
    let [low, high] = [-Infinity, Infinity]
    for (const { upper } of bursts)
      for (const { lower } of bursts) {
        const slope = (upper.offset - lower.offset) / (upper.at - lower.at)
        if (upper.at > lower.at) high = Math.min(high, slope + WANDER)
        else if (upper.at < lower.at) low = Math.max(low, slope - WANDER)
      }
    const skews: Range = [Math.max(low, -MAX_SKEW), Math.min(high, MAX_SKEW)]
    if (!(skews[0] <= skews[1])) return false
    this.#bursts = bursts
    this.#skews = skews
    this.skew = bursts.length > 1 && Number.isFinite(low + high) ? clamp((low + high) / 2, ...skews) : 0
    return true
  }
}

function delayOf({ asked, received, sent, answered }: Exchange): number {
  return answered - asked - (sent - received)
}

function project({ at, offset }: Limit, skew: number, now: number): number {
  return offset + skew * (now - at)
}

function least<T>(items: readonly T[], valueOf: (item: T) => number): T {
  return items.reduce((best, item) => (valueOf(item) < valueOf(best) ? item : best))
}
