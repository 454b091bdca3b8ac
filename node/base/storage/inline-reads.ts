/** The time that reads may take in one turn of the event loop. */
const TURN_MS = 1
/** A read that takes longer has waited for the disk. */
const SLOW_READ_MS = 5
/**
 * After a slow read, reads use the thread pool for this multiple of its duration. A slow disk therefore blocks the
 * event loop 2 % of the time.
 */
const BACKOFF_FACTOR = 50

/**
 * Decides which reads of a database run on the event loop itself. What LevelDB or the kernel has in memory is read in
 * microseconds; the way through the thread pool takes many times as long, and waits behind every sync.
 */
export class InlineReads {
  readonly #now: () => number
  readonly #turnMs: number
  /** Undefined before the first read of a turn. */
  #turnEndsAt: number | undefined
  #notBefore = 0

  constructor(now = (): number => performance.now(), turnMs = TURN_MS) {
    this.#turnMs = turnMs
    this.#now = now
  }

  /** Reads in one of the two ways. */
  run<T>(inline: () => T, inPool: () => Promise<T>): T | Promise<T> {
    const began = this.#now()
    // The time includes the callers' work between reads, so that a loop which awaits nothing else also yields.
    if (began < this.#notBefore || began > (this.#turnEndsAt ??= this.#beginTurn(began))) return inPool()
    const value = inline()
    const tookMs = this.#now() - began
    if (tookMs > SLOW_READ_MS) this.#notBefore = began + tookMs * BACKOFF_FACTOR
    return value
  }

  #beginTurn(now: number): number {
    setImmediate(() => (this.#turnEndsAt = undefined))
    return now + this.#turnMs
  }
}
