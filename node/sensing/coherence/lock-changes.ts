import { TokenBuckets } from '../../../protocols/shared/token-bucket.ts'

/** A signal that hovers at the threshold, or a recording at full speed, must not flood the journal. */
const ALLOWANCE = { ratePerSecond: 5, burst: 200 }

/** Detects when one phase lock begins or ends. Changes over the rate limit are counted, and reported with the next one. */
export class LockChanges {
  readonly #buckets = new TokenBuckets(1)
  #isLocked = false
  #wasPublished = false
  #pending = 0

  /** The state that was last published. */
  get isLocked(): boolean {
    return this.#wasPublished
  }

  /**
   * The caller must also call this now and then without a change, so that the last state is always published.
   *
   * @param nowMs - monotonic
   * @returns undefined unless there is a change to publish
   */
  note(isLocked: boolean, nowMs: number): { skipped?: number } | undefined {
    if (isLocked !== this.#isLocked) this.#pending += 1
    this.#isLocked = isLocked
    if (isLocked === this.#wasPublished || !this.#buckets.take('', ALLOWANCE, nowMs)) return undefined
    const skipped = this.#pending - 1
    this.#wasPublished = isLocked
    this.#pending = 0
    return skipped > 0 ? { skipped } : {}
  }
}
