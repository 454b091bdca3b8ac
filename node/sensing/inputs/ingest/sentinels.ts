/** A value that comes so often is no accident. */
const LEAST_TIMES = 3
/** What loggers usually write for no value, such as -999, -999.25, 1e30 and the ends of 16 or 32 bits. Once is enough for these. */
const USUAL = /^(?:-?9{2,}(?:\.9+|\.25)?|-?3276[78]|65535|-?214748364[78]|4294967295|.*e\+3\d)$/

/** One end of the values seen: the outermost, how often it came, and the next one to it. */
class End {
  value = NaN
  times = 0
  next = NaN
  readonly #sign: 1 | -1

  constructor(sign: 1 | -1) {
    this.#sign = sign
  }

  add(value: number): void {
    if (value === this.value) this.times += 1
    else if (!(this.#sign * value <= this.#sign * this.value)) {
      this.next = this.value
      this.value = value
      this.times = 1
    } else if (!(this.#sign * value <= this.#sign * this.next)) this.next = value
  }
}

/**
 * Detects numbers that stand for a missing value, such as -999. Such a number repeats or is a common marker, and its
 * distance from the other values exceeds their spread.
 */
export class Sentinels {
  readonly #high = new End(1)
  readonly #low = new End(-1)
  readonly #isRaw: boolean
  #count = 0

  constructor(isRaw: boolean) {
    this.#isRaw = isRaw
  }

  add(value: number): void {
    this.#count += 1
    this.#high.add(value)
    this.#low.add(value)
  }

  /** The numbers that appear to stand for a missing value. */
  get found(): number[] {
    const [high, low] = [this.#high, this.#low]
    const range = high.next - low.next
    if (!(range > 0)) return []
    const isSuspect = ({ value, times }: End) => (this.#isRaw && times >= LEAST_TIMES) || USUAL.test(String(value))
    const isHigh = isSuspect(high) && high.value - high.next > range
    const isLow = isSuspect(low) && low.next - low.value > range
    return [...(isLow ? [low] : []), ...(isHigh ? [high] : [])]
      .filter(({ times }) => times < this.#count / 2)
      .map(({ value }) => value)
  }
}
