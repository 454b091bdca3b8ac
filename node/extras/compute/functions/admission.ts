const PER_TURN = 4
const MAX_WAITING = 4096

/**
 * Admits a few requests in each turn of the event loop. A write to the cell takes several turns, and in a flood each of
 * them would otherwise handle every request that is ready.
 */
export class Admission {
  readonly #waiting: (() => void)[] = []
  #admitted = 0

  get isFull(): boolean {
    return this.#waiting.length >= MAX_WAITING
  }

  /** Requests are admitted in the order of their arrival. */
  async enter(): Promise<void> {
    if (this.#admitted < PER_TURN) this.#count()
    else await new Promise<void>((admit) => this.#waiting.push(admit))
  }

  #count(): void {
    if (this.#admitted++ === 0) setImmediate(() => this.#nextTurn())
  }

  #nextTurn(): void {
    this.#admitted = 0
    for (const admit of this.#waiting.splice(0, PER_TURN)) {
      this.#count()
      admit()
    }
  }
}
