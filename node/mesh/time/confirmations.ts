/** Two clocks that differ by less than this have made the same jump. */
const AGREEING_MS = 3_600_000

/** Decides whether other members confirm a jump of this machine's clock. */
export class Confirmations {
  readonly #ownCell: string
  /** For each other operator's cell, whether the last clock that was heard from it agreed. */
  readonly #agreeing = new Map<string, boolean>()

  constructor(ownCell: string) {
    this.#ownCell = ownCell
  }

  /**
   * A member of the own cell is enough. Other operators are not trusted one by one, so most of them must agree.
   *
   * @param differenceMs - between the member's clock and this machine's
   * @param operators - the cells that the mesh has now
   */
  heard(cell: string, differenceMs: number, operators: readonly string[], withinMs = AGREEING_MS): boolean {
    const agrees = Math.abs(differenceMs) < withinMs
    if (cell === this.#ownCell) return agrees
    const others = operators.filter((other) => other !== this.#ownCell)
    if (others.includes(cell)) this.#agreeing.set(cell, agrees)
    return 2 * others.filter((other) => this.#agreeing.get(other)).length > others.length
  }

  /** What was heard before a jump says nothing about the time after it. */
  forget(): void {
    this.#agreeing.clear()
  }
}
