import { CodedError } from '../../../../protocols/shared/errors.ts'

/** A second of a fast device. With more rows than this under one time, its clock stands still. */
const MAX_ROWS = 4096

/**
 * Devices that send samples in packets, or whose clock is coarser than their rate, write one time for several rows. These
 * rows are spread evenly up to the next time. A row that a logger merely wrote twice is dropped.
 */
export class RepeatedTimes {
  readonly #give: (time: number, values: Float64Array) => void
  /** The first row of the current time, which has been given. */
  #time = -Infinity
  #first = new Float64Array()
  #held: Float64Array[] = []
  /** Seconds between rows, as seen last; Infinity until it is known. */
  #step = Infinity
  #spread = 0
  #dropped = 0

  constructor(give: (time: number, values: Float64Array) => void) {
    this.#give = give
  }

  /** @throws CodedError E_INPUT_TIME where no further row can have this time */
  check(time: number): void {
    if (time === this.#time && this.#held.length >= MAX_ROWS)
      throw new CodedError('E_INPUT_TIME', `the time stands still at ${time} s for more than ${MAX_ROWS} rows`)
  }

  /** @param time - not before the one before */
  add(time: number, values: Float64Array): void {
    if (time === this.#time) return void this.#held.push(values.slice())
    if (this.#held.length > 0) this.#release(time)
    else this.#step = time - this.#time
    this.#time = time
    if (this.#first.length !== values.length) this.#first = new Float64Array(values.length)
    for (let k = 0; k < values.length; k++) this.#first[k] = values[k]!
    this.#give(time, values)
  }

  /** Emits the rows that are still buffered. @returns warnings for the user */
  end(): string[] {
    if (this.#held.length > 0 && this.#step < Infinity) this.#release(this.#time + (this.#held.length + 1) * this.#step)
    this.#dropped += this.#held.splice(0).length
    return [
      ...(this.#spread === 0
        ? []
        : [`rows that repeat a time were spread evenly up to the next time: ${this.#spread}`]),
      ...(this.#dropped === 0
        ? []
        : [`rows that repeat the row or the time before them were left out: ${this.#dropped}`]),
    ]
  }

  #release(next: number): void {
    const rows = this.#held.splice(0)
    const isTwice = rows.length === 1 && rows[0]!.every((value, k) => Object.is(value, this.#first[k]))
    if (isTwice && this.#spread === 0) return void (this.#dropped += 1)
    const even = (next - this.#time) / (rows.length + 1)
    // Before a gap the rows keep their pace.
    if (even < 1.5 * this.#step || this.#spread === 0) this.#step = even
    for (const [k, values] of rows.entries()) this.#give(this.#time + (k + 1) * this.#step, values)
    this.#spread += rows.length
  }
}
