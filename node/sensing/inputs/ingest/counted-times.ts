import { median } from '../../phase/index.ts'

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
/** The arrivals have made a step if they stay this far from the earlier ones, and so many times their usual change. */
const STEP = { leastS: 0.0004, noises: 5 }
/** A rate that was fitted this exactly is kept when the fit starts over. */
const KNOWN_SCATTER = 20e-6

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
  /** How far the recent arrivals are behind the line, as after a loss that is not corrected yet. */
  offsetDoubtS = 0
  #knownSlope = 0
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
    const { runs, pace, leastStepS } = splitAtSteps(arrivals)
    const fitted = arrivals.length < RATE_BUCKETS ? NaN : findSlope(runs)
    const isFitted = Math.abs(fitted) <= MAX_RATE_ERROR && isCredible(fitted, runs)
    const slope = isFitted ? fitted : this.#knownSlope
    this.#line = { ...findLowest(arrivals, slope), slope }
    const misses = runs.flatMap((run) => listMisses(run, slope)).sort((a, b) => a - b)
    const scatter = (2 * misses[(3 * misses.length) >> 2]!) / Math.max(...runs.map(measureSpan)) || 0
    // Arrivals that drift from the line in every bucket show a rate that is not fitted yet.
    const drift = isFitted || arrivals.length < 2 ? 0 : Math.abs(pace - slope) - leastStepS / BUCKET_S
    this.rateDoubt = Math.max(Math.abs(slope - lastSlope), Math.min(Math.abs(slope - this.#knownSlope), scatter), drift)
    if (isFitted && scatter < KNOWN_SCATTER && arrivals.length >= YOUNG_BUCKETS) this.#knownSlope = slope
    const behindS = Math.min(...listMisses(arrivals, slope).slice(-LATE_BUCKETS + 1))
    this.offsetDoubtS = behindS > leastStepS ? behindS : 0
  }
}

function measureSpan(run: readonly Arrival[]): number {
  return run.at(-1)!.time - run[0]!.time
}

function measureSlope(a: Arrival, b: Arrival): number {
  return (b.offset - a.offset) / (b.time - a.time)
}

function findLowest(arrivals: readonly Arrival[], slope: number): Arrival {
  return arrivals.reduce((a, b) => (b.offset - a.offset < slope * (b.time - a.time) ? b : a))
}

/** Returns how far each arrival lies above the line with this slope that touches them from below. */
function listMisses(arrivals: readonly Arrival[], slope: number): number[] {
  const lowest = findLowest(arrivals, slope)
  return arrivals.map(({ time, offset }) => offset - lowest.offset - slope * (time - lowest.time))
}

/**
 * Lost readings and a new latency move all later arrivals by one step, which a single line would take for another rate.
 * A few late arrivals among punctual ones are no step.
 */
function splitAtSteps(arrivals: readonly Arrival[]): { runs: Arrival[][]; pace: number; leastStepS: number } {
  const pace = median(arrivals.slice(1).map((one, k) => measureSlope(arrivals[k]!, one))) || 0
  const levels = listMisses(arrivals, pace)
  const changes = levels.map((level, k) => Math.abs(level - levels[k - 1]!))
  const leastStepS = Math.max(STEP.leastS, STEP.noises * median(changes.slice(1)) || 0)
  const findLevel = (from: number): number => Math.min(...levels.slice(Math.max(0, from), from + LATE_BUCKETS))
  const runs: Arrival[][] = [[]]
  for (const [k, arrival] of arrivals.entries()) {
    if (changes[k]! > leastStepS && Math.abs(findLevel(k) - findLevel(k - LATE_BUCKETS)) > leastStepS) runs.push([])
    runs.at(-1)!.push(arrival)
  }
  return { runs, pace, leastStepS }
}

/** Finds the slope of the parallel lines, one below each run, that are nearest to the arrivals. An edge of a hull has it. */
function findSlope(runs: readonly Arrival[][]): number {
  const measureGap = (slope: number): number =>
    runs.reduce((sum, run) => {
      const [lowest, middle] = [findLowest(run, slope), (run[0]!.time + run.at(-1)!.time) / 2]
      return sum - measureSpan(run) * (lowest.offset + slope * (middle - lowest.time))
    }, 0)
  const edges = runs.flatMap(listHullSlopes).map((slope) => ({ slope, gap: measureGap(slope) }))
  return edges.sort((a, b) => a.gap - b.gap)[0]?.slope ?? NaN
}

function listHullSlopes(arrivals: readonly Arrival[]): number[] {
  const hull: Arrival[] = []
  for (const next of arrivals) {
    while (hull.length > 1 && measureSlope(hull.at(-2)!, hull.at(-1)!) >= measureSlope(hull.at(-1)!, next)) hull.pop()
    hull.push(next)
  }
  return hull.slice(1).map((end, k) => measureSlope(hull[k]!, end))
}

function isCredible(slope: number, runs: readonly Arrival[][]): boolean {
  const misses = runs.flatMap((run) => listMisses(run, slope))
  if (Math.abs(slope) <= CRYSTAL_ERROR || misses.length >= YOUNG_BUCKETS) return true
  const most = MAX_MISS * Math.abs(slope) * Math.max(...runs.map(measureSpan))
  return 2 * misses.filter((miss) => miss <= most).length > misses.length
}
