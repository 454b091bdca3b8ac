/**
 * Finds the rows of a segment that have a term, in no more memory than the list of their terms takes. The high bits of a
 * term choose its bucket, so its entry there needs only the other bits, and has room for the number of the row.
 */

let spare = new Int32Array(0)
const MAX_SPARE_TERMS = 65_536

/** The terms of a query that each row has: those of row `r` are `numbers` from `bounds[r]` up to `bounds[r + 1]`. */
export class RowMatches {
  bounds = new Int32Array(0)
  numbers = new Uint8Array(0)
}

export class Postings {
  readonly #rows: number
  readonly #rowBits: number
  /** Bucket `b` has the entries from `#starts[b]` up to `#starts[b + 1]`. */
  readonly #starts: Int32Array
  readonly #entries: Int32Array

  /** @param terms - row by row, as `bounds` divides them; the array is overwritten */
  constructor(terms: Int32Array, bounds: Int32Array) {
    const rows = (this.#rows = bounds.length - 1)
    const bits = (this.#rowBits = Math.max(1, 32 - Math.clz32(rows)))
    const starts = (this.#starts = new Int32Array(2 ** bits + 2))
    const given = terms.length <= spare.length ? spare : new Int32Array(Math.max(MAX_SPARE_TERMS, terms.length))
    if (given.length === MAX_SPARE_TERMS) spare = given
    given.set(terms)
    for (let at = 0; at < terms.length; at++) starts[(given[at]! >>> (32 - bits)) + 2]! += 1
    accumulate(starts, starts.length)
    for (let row = 0, at = 0; row < rows; row++)
      for (; at < bounds[row + 1]!; at++)
        terms[starts[(given[at]! >>> (32 - bits)) + 1]!++] = (given[at]! << bits) | row
    this.#entries = terms
  }

  /** Fills `into`, whose arrays are used again for each segment. A term's number is its index in `terms`. */
  match(terms: Int32Array, into: RowMatches): void {
    const length = this.#rows + 2
    if (into.bounds.length < length) into.bounds = new Int32Array(2 * length)
    const bounds = into.bounds.fill(0, 0, length)
    this.#visit(terms, bounds, undefined)
    const count = accumulate(bounds, length)
    if (into.numbers.length < count) into.numbers = new Uint8Array(2 * count)
    if (count > 0) this.#visit(terms, bounds, into.numbers)
  }

  /** The two passes of a counting sort: without `numbers` it counts the matches of each row, and with them it places them. */
  #visit(terms: Int32Array, bounds: Int32Array, numbers: Uint8Array | undefined): void {
    const bits = this.#rowBits
    const entries = this.#entries
    for (let number = 0; number < terms.length; number++) {
      const bucket = terms[number]! >>> (32 - bits)
      const rest = terms[number]! << bits
      for (let at = this.#starts[bucket]!, end = this.#starts[bucket + 1]!; at < end; at++) {
        const row = entries[at]! ^ rest
        if (row >>> bits !== 0) continue
        if (numbers === undefined) bounds[row + 2]! += 1
        else numbers[bounds[row + 1]!++] = number
      }
    }
  }
}

/** Turns counts into running sums. @returns the total */
function accumulate(counts: Int32Array, length: number): number {
  for (let at = 1; at < length; at++) counts[at]! += counts[at - 1]!
  return counts[length - 1]!
}
