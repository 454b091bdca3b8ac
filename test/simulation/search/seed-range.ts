/** Consecutive seeds, until their number or their time is used up. */
export class SeedRange {
  tried = 0
  readonly #first: number
  readonly #count: number
  readonly #endMs: number

  constructor(first: number, count: number, minutes = Infinity) {
    this.#first = first
    this.#count = count
    this.#endMs = performance.now() + minutes * 60_000
  }

  get isSingle(): boolean {
    return this.#count === 1
  }

  *[Symbol.iterator](): Generator<number> {
    do yield this.#first + this.tried++
    while (this.tried < this.#count && performance.now() < this.#endMs)
  }
}
