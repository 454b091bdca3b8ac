/** The reason for a dropped reading is shown for this long. */
const REASON_MS = 60_000

/** Counts the readings of a live stream that were dropped because of their times. */
export class DroppedReadings {
  count = 0
  #last = { reason: '', at: -Infinity }

  /** Why the last reading was dropped, if that happened lately. */
  get reason(): string | undefined {
    return performance.now() - this.#last.at < REASON_MS ? this.#last.reason : undefined
  }

  note(reason: string): void {
    this.count += 1
    this.#last = { reason, at: performance.now() }
  }
}
