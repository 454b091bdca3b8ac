const MAX_BLOCKS = 65_536
/** A read of a bad sector can take many seconds, so the questions that follow a failure share its result. */
const RETRY_AFTER_MS = 1000
/** The pause grows by this many times the duration of the failed read. */
const RETRY_FACTOR = 20

/** The blocks whose last read failed. They count as absent but stay on the disk, because the error may pass. */
export class UnreadableBlocks {
  /** There were too many to remember, so only a read shows whether another block is readable. */
  hasForgotten = false
  readonly #retryAtMs = new Map<string, number>()

  has(key: string): boolean {
    return this.#retryAtMs.has(key)
  }

  isDue(key: string): boolean {
    return performance.now() >= (this.#retryAtMs.get(key) ?? Infinity)
  }

  add(key: string, tookMs = 0): void {
    this.#retryAtMs.set(key, performance.now() + RETRY_AFTER_MS + RETRY_FACTOR * tookMs)
    if (this.#retryAtMs.size <= MAX_BLOCKS) return
    this.#retryAtMs.delete(this.#retryAtMs.keys().next().value!)
    this.hasForgotten = true
  }

  delete(key: string): boolean {
    return this.#retryAtMs.delete(key)
  }
}
