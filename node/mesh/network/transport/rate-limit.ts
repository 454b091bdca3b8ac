const TICK_MS = 20
/** What an idle node may send at once, as a time at the full rate. It also makes up for a late timer. */
const BURST_MS = 100

/** A transfer counts as held back for this long after it has last waited. */
const HELD_MS = 2000

/** Limits the blocks that a node sends or receives on all its connections together. Streams take turns, so none of them falls silent. */
export class RateLimit {
  /** It is 0 while there is no limit. */
  bytesPerSecond = 0
  readonly #waiting = new Set<() => void>()
  #allowedBytes = 0
  #atMs = performance.now()
  #timer: NodeJS.Timeout | undefined
  #heldAtMs = -Infinity

  get isHoldingBack(): boolean {
    return this.bytesPerSecond > 0 && performance.now() - this.#heldAtMs < HELD_MS
  }

  /** @returns how many bytes may be sent next; at 0, `wake` is called when there may be room again */
  room(wake: () => void): number {
    if (this.#timer === undefined) this.#refill()
    if (this.#allowedBytes >= 1) return Math.floor(this.#allowedBytes)
    this.#waiting.add(wake)
    this.#heldAtMs = performance.now()
    this.#timer ??= setTimeout(() => this.#tick(), TICK_MS)
    return 0
  }

  /** A stream that has sent something goes to the back of the line. */
  sent(bytes: number, wake: () => void): void {
    this.#waiting.delete(wake)
    this.#allowedBytes -= bytes
    // Otherwise a stream would get the few bytes that have accrued while it sent, again and again.
    if (this.#allowedBytes < 1) this.#timer ??= setTimeout(() => this.#tick(), TICK_MS)
  }

  forget(wake: () => void): void {
    this.#waiting.delete(wake)
  }

  #tick(): void {
    this.#timer = undefined
    this.#refill()
    for (const wake of Array.from(this.#waiting)) wake()
  }

  #refill(): void {
    const nowMs = performance.now()
    const bytesPerMs = this.bytesPerSecond / 1000
    this.#allowedBytes = Math.min(BURST_MS * bytesPerMs, this.#allowedBytes + (nowMs - this.#atMs) * bytesPerMs)
    this.#atMs = nowMs
  }
}
