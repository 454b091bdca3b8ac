import type { Row } from './row.ts'

const MAX_ROWS = 1024

/**
 * Caches the rows of packed blocks that were just made durable, so that putting such a block again, as a pin does,
 * needs no database read.
 */
export class RecentRows {
  readonly #rows = new Map<string, Row>()

  get(key: string): Row | undefined {
    return this.#rows.get(key)
  }

  /** Call this once the row and its block are on disk. */
  set(key: string, row: Row): void {
    this.#rows.delete(key)
    if (!row.packed) return
    this.#rows.set(key, row)
    if (this.#rows.size <= MAX_ROWS) return
    for (const oldest of this.#rows.keys()) {
      this.#rows.delete(oldest)
      return
    }
  }

  /** Call this before the row or its block is removed. */
  delete(key: string): void {
    this.#rows.delete(key)
  }
}
