/** A stream counts as live once it has gained less than `MAX_GAIN_S` on the clock for this long. */
const SETTLE_S = 1
const MAX_GAIN_S = 0.1
/** Arrivals that miss the line by this much mean that the sensor has skipped or lost readings. */
const JUMP_S = 0.25
/** So many buckets in a row must be late before the fit starts over. A single late one is a delay of the network. */
const LATE_BUCKETS = 4
const BUCKET_S = 2
const MAX_BUCKETS = 64
/** The rate is fitted only over at least this many buckets, because over fewer the jitter outweighs the drift. */
const RATE_BUCKETS = 5
const MAX_RATE_ERROR = 0.05
/** No crystal is further off than this. In so few buckets, a steeper line may only show a delay that has passed. */
const CRYSTAL_ERROR = 200e-6
const YOUNG_BUCKETS = 16
/** Such a line is believed if most arrivals miss it by less than this share of its whole rise. */
const MAX_MISS = 0.05

interface Arrival {
  /** The sensor's time in seconds. */
  readonly time: number
  /** The time of arrival less the sensor's time. */
  readonly offset: number
}

/**
 * Finds the start and the true rate of a sensor that only counts. A reading can arrive late but never early, so the fit
 * is the line that touches the earliest arrivals from below. All times are in seconds.
 */
export class CountedTimes {
  /** The share by which the fitted rate has just changed, or which the scatter of the arrivals could explain. */
  rateDoubt = 0
  /** The earliest arrival of each bucket. */
  #arrivals: Arrival[] = []
  #bucketEnd = -Infinity
  #probe: { offset: number; since: number } | undefined
  #isSettled = false
  #line: (Arrival & { slope: number }) | undefined

  /** Notes that the reading with the sensor's `time` is the newest one at the monotonic time `now`. */
  arrived(time: number, now: number): void {
    const offset = now - time
    const probe = this.#probe
    const least = this.#isSettled ? this.offsetAt(time)! - JUMP_S : (probe?.offset ?? Infinity) - MAX_GAIN_S
    if (offset < least) {
      // A backlog, or a replay, arrives faster than time passes. The old line stays until the stream has settled.
      this.#probe = { offset, since: now }
      this.#isSettled = false
      this.#arrivals = []
      this.#bucketEnd = -Infinity
    } else if (now - probe!.since >= SETTLE_S) this.#isSettled = true
    const hasChanged = this.#keep({ time, offset }, now)
    if (this.#isSettled && (hasChanged || this.#line === undefined || this.#arrivals.length === 1)) this.#fit()
  }

  /** @returns what to add to the sensor's time to get monotonic time, or undefined until the stream has settled */
  offsetAt(time: number): number | undefined {
    const line = this.#line
    return line && line.offset + line.slope * (time - line.time)
  }

  #keep(arrival: Arrival, now: number): boolean {
    const arrivals = this.#arrivals
    if (now < this.#bucketEnd) {
      if (arrival.offset >= arrivals.at(-1)!.offset) return false
      arrivals[arrivals.length - 1] = arrival
      return true
    }
    this.#bucketEnd = now + BUCKET_S
    if (arrivals.push(arrival) > MAX_BUCKETS) arrivals.shift()
    return true
  }

  #fit(): void {
    const isLate = ({ time, offset }: Arrival): boolean => offset > (this.offsetAt(time) ?? Infinity) + JUMP_S
    const recent = this.#arrivals.slice(-LATE_BUCKETS)
    if (recent.length === LATE_BUCKETS && recent.every(isLate)) this.#arrivals = recent
    // Late arrivals at the end would tilt the line, so they wait until it is clear what they mean.
    const arrivals = this.#arrivals === recent ? recent : this.#arrivals.filter((one) => !isLate(one))
    if (arrivals.length === 0) return
    const lastSlope = this.#line?.slope ?? 0
    const { slope } = (this.#line = lineBelow(arrivals))
    const misses = arrivals.map(({ time, offset }) => offset - this.offsetAt(time)!).sort((a, b) => a - b)
    const scatter = (2 * misses[(3 * misses.length) >> 2]!) / (arrivals.at(-1)!.time - arrivals[0]!.time)
    this.rateDoubt = Math.max(Math.abs(slope - lastSlope), Math.min(Math.abs(slope), Math.abs(scatter) || 0))
  }
}

/** The edge of the lower convex hull that spans the middle is the line below all points that is nearest to them. */
function lineBelow(arrivals: readonly Arrival[]): Arrival & { slope: number } {
  const flat = { ...arrivals.reduce((a, b) => (b.offset < a.offset ? b : a)), slope: 0 }
  if (arrivals.length < RATE_BUCKETS) return flat
  const slopeOf = (a: Arrival, b: Arrival): number => (b.offset - a.offset) / (b.time - a.time)
  const hull: Arrival[] = []
  for (const next of arrivals) {
    while (hull.length > 1 && slopeOf(hull.at(-2)!, hull.at(-1)!) >= slopeOf(hull.at(-1)!, next)) hull.pop()
    hull.push(next)
  }
  const middle = (hull[0]!.time + hull.at(-1)!.time) / 2
  const end = hull.findIndex(({ time }) => time > middle)
  const slope = end < 1 ? NaN : slopeOf(hull[end - 1]!, hull[end]!)
  const line = { ...hull[end]!, slope }
  return Math.abs(slope) <= MAX_RATE_ERROR && isCredible(line, arrivals) ? line : flat
}

function isCredible(line: Arrival & { slope: number }, arrivals: readonly Arrival[]): boolean {
  if (Math.abs(line.slope) <= CRYSTAL_ERROR || arrivals.length >= YOUNG_BUCKETS) return true
  const most = MAX_MISS * Math.abs(line.slope) * (arrivals.at(-1)!.time - arrivals[0]!.time)
  const near = arrivals.filter(({ time, offset }) => offset - line.offset - line.slope * (time - line.time) <= most)
  return 2 * near.length > arrivals.length
}
