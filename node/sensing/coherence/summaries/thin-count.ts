/** The least time between two counts, because each one fetches a whole epoch. */
const RECOUNT_MS = 60_000

export interface ThinCountInit {
  /** Fetches a whole epoch, and counts the reports in its summaries. */
  count: (height: number) => Promise<number>
  /** Monotonic clock, ms. */
  now: () => number
}

/**
 * Tells a light node how many reports the epochs have that it receives without their summaries. A small mesh with many
 * validators has such epochs too, so they do not prove that the mesh is large.
 */
export class ThinCount {
  /** The result of the last count. */
  reports = 0
  readonly #init: ThinCountInit
  #dueAt = -Infinity

  constructor(init: ThinCountInit) {
    this.#init = init
  }

  /** @returns whether there is a new count. After a failure, the next call tries again. */
  async update(height: number): Promise<boolean> {
    const { count, now } = this.#init
    if (now() < this.#dueAt) return false
    this.#dueAt = Infinity
    const reports = await count(height).catch(() => undefined)
    this.#dueAt = reports === undefined ? -Infinity : now() + RECOUNT_MS
    this.reports = reports ?? this.reports
    return reports !== undefined
  }
}
