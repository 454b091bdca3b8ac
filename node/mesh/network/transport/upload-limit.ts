const TICK_MS = 20
/** What an idle node may send at once, as a time at the full rate. It also makes up for a late timer. */
const BURST_MS = 100

/** Limits the blocks that a node sends on all its connections together. Streams take turns, so none of them falls silent. */
export class UploadLimit {
  readonly #bytesPerMs: number
  readonly #waiting = new Set<() => void>()
  #allowedBytes = 0
  #atMs = performance.now()
  #timer: NodeJS.Timeout | undefined

  constructor(bytesPerSecond: number) {
    this.#bytesPerMs = bytesPerSecond / 1000
  }

  /** @returns how many bytes may be sent next; at 0, `wake` is called when there may be room again */
  room(wake: () => void): number {
    if (this.#timer === undefined) this.#refill()
    if (this.#allowedBytes >= 1) return Math.floor(this.#allowedBytes)
    this.#waiting.add(wake)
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
    this.#allowedBytes = Math.min(
      BURST_MS * this.#bytesPerMs,
      this.#allowedBytes + (nowMs - this.#atMs) * this.#bytesPerMs,
    )
    this.#atMs = nowMs
  }
}
