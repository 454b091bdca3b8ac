/** What reads may take of one turn of the event loop. */
const TURN_MS = 1
/** A read that takes longer has waited for the disk. */
const SLOW_READ_MS = 5
/** After a slow read all go to the thread pool for so many times as long: a slow disk holds the event loop 2 % of the time. */
const BACKOFF_FACTOR = 50

/**
 * Decides which reads of a database run on the event loop itself. What LevelDB or the kernel has in memory is read in
 * microseconds; the way through the thread pool takes many times as long, and waits behind every sync.
 */
export class InlineReads {
  readonly #now: () => number
  /** Undefined before the first read of a turn. */
  #turnEndsAt: number | undefined
  #notBefore = 0

  constructor(now = (): number => performance.now()) {
    this.#now = now
  }

  /** Reads in one of the two ways. */
  run<T>(inline: () => T, inPool: () => Promise<T>): T | Promise<T> {
    const began = this.#now()
    // Counted from the first read, with what callers do between two: a loop that awaits nothing else must yield, too.
    if (began < this.#notBefore || began > (this.#turnEndsAt ??= this.#beginTurn(began))) return inPool()
    const value = inline()
    const tookMs = this.#now() - began
    if (tookMs > SLOW_READ_MS) this.#notBefore = began + tookMs * BACKOFF_FACTOR
    return value
  }

  #beginTurn(now: number): number {
    setImmediate(() => (this.#turnEndsAt = undefined))
    return now + TURN_MS
  }
}
