import { pairSum } from '../../../../wasm/index.ts'
import { type Complex, magnitude, type UnitPhasors } from '../../phase/index.ts'

// So many rows at a time stay in the processor's cache while every pair of columns goes over them.
const ROWS = 256

/**
 * Σ conj(u_a)·u_b of every pair of columns, over rows that come one by one. Memory grows with the pairs, never with the
 * rows.
 */
export class PairSums {
  /** rows so far */
  rows = 0
  readonly #columns: number
  readonly #units: UnitPhasors
  /** rad, column after column; NaN for a missing one */
  readonly #phases: Float64Array
  readonly #re: Float64Array
  readonly #im: Float64Array
  /** Σ conj(u_k)·u_{k+1} for each column. */
  readonly #neighbours: { re: number; im: number }[]
  #waiting = 0

  constructor(columns: number, units: UnitPhasors) {
    this.#columns = columns
    this.#units = units
    this.#phases = new Float64Array(columns * ROWS).fill(NaN)
    this.#re = new Float64Array(columns * columns)
    this.#im = new Float64Array(columns * columns)
    this.#neighbours = Array.from({ length: columns }, () => ({ re: 0, im: 0 }))
  }

  /** @param phases - rad, one of each column; NaN for a missing one, which counts as 0 */
  add(phases: Float64Array): void {
    for (let c = 0; c < this.#columns; c++) this.#phases[c * ROWS + this.#waiting] = phases[c] ?? NaN
    this.#waiting += 1
    this.rows += 1
    if (this.#waiting === ROWS) this.#work()
  }

  /** T of a pair: the mean of conj(u_a)·u_b over all rows. Its angle is how far b is ahead of a. */
  pair(a: number, b: number): Complex {
    if (this.#waiting > 0) this.#work()
    const at = Math.min(a, b) * this.#columns + Math.max(a, b)
    const rows = Math.max(1, this.rows)
    const im = (this.#im[at] ?? 0) / rows
    return { re: (this.#re[at] ?? 0) / rows, im: a > b ? -im : im }
  }

  /** How alike a column's neighbouring rows are: near 0 for independent ones, near 1 after a narrow filter. */
  smoothness(column: number): number {
    if (this.#waiting > 0) this.#work()
    return magnitude(this.#neighbours[column] ?? { re: 0, im: 0 }) / Math.max(1, this.rows)
  }

  #work(): void {
    const columns = this.#columns
    const { re, im } = this.#units.of(columns * ROWS, (k) => this.#phases[k] ?? NaN)
    for (let a = 0; a < columns; a++) {
      for (let b = a; b < columns; b++) {
        const [sumRe, sumIm] = pairSum(re, im, [a * ROWS, b * ROWS], this.#waiting)
        this.#re[a * columns + b]! += sumRe
        this.#im[a * columns + b]! += sumIm
      }
      const [nextRe, nextIm] = pairSum(re, im, [a * ROWS, a * ROWS + 1], this.#waiting - 1)
      const neighbours = this.#neighbours[a]!
      neighbours.re += nextRe
      neighbours.im += nextIm
    }
    this.#phases.fill(NaN)
    this.#waiting = 0
  }
}
