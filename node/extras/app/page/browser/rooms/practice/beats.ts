/** One measurement from a heart-rate strap. */
export interface Measurement {
  /**
   * The intervals between beats in ms. It is empty if there was no new beat, or if the strap does not report intervals.
   */
  intervals: number[]
  /** Whether the strap reports that it has no skin contact. */
  isLoose: boolean
}

/** Parses the characteristic Heart Rate Measurement (0x2A37), whose first byte says which fields come first. */
export function measurementIn(value: DataView): Measurement {
  const flags = value.byteLength === 0 ? 0 : value.getUint8(0)
  const intervals: number[] = []
  const from = 1 + ((flags & 0x01) === 0 ? 1 : 2) + ((flags & 0x08) === 0 ? 0 : 2)
  if ((flags & 0x10) !== 0)
    for (let at = from; at + 2 <= value.byteLength; at += 2) intervals.push((value.getUint16(at, true) * 1000) / 1024)
  return { intervals, isLoose: (flags & 0x06) === 0x04 }
}

/** A strap reports its beats late, and several at once. */
const MAX_LATE_MS = 3000

/**
 * Derives the times of beats from their intervals, because a message's arrival time is only approximate. If beats were
 * lost, the sum of the intervals falls behind and the clock is reset.
 */
export class BeatClock {
  #last = -Infinity

  take(now: number, intervals: readonly number[]): { at: number; interval: number }[] {
    const sum = intervals.reduce((all, interval) => all + interval, 0)
    if (Math.abs(now - (this.#last + sum)) > MAX_LATE_MS) this.#last = now - sum
    return intervals.map((interval) => ({ at: (this.#last += interval), interval }))
  }
}
