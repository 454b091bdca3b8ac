import { median, TURN } from '../../phase/index.ts'

/** A rhythm needs four cycles. Its peak may lie a little lower. */
const MIN_CYCLES = 3.6
/** A peak is a rhythm if it has so many times the power of the bins around it. Noise scatters more in a lone segment. */
const MIN_PROMINENCE = { averaged: 7, lone: 30 }
const MIN_AVERAGED = 512
/** Averaged segments are trusted alone with a rhythm that each of them holds so many times. */
const AVERAGED_CYCLES = 8
/** For its slow rhythms, a long recording is averaged down to at most this many values. */
const MAX_LONE = 1024
/** The changes in so many steps of a cycle must correlate with those a cycle later by this much, and by so many errors. */
const REPEAT = { steps: 20, least: 0.4, errors: 4 }
/** A rhythm is steady if the whole recording keeps this share of the power that it has in the segments. */
const STEADY_SHARE = 0.5
const MAX_TRIED_PEAKS = 64
/** A peak may be up to this harmonic of a rhythm that has at least this share of its power, as in an ECG. */
const HARMONIC = { most: 8, share: 0.03, tolerance: 0.04 }
/** A peak with less of the variance than this is only the rounding of a curve. */
const MIN_SHARE = 1e-6

export interface Peak {
  /** The cycles a sample of the peak, and of the slower rhythms whose harmonic it may be. The slowest comes first. */
  readonly paces: readonly number[]
  /** The share of the variance in the peak's own bin. */
  readonly share: number
  /** The squared amplitude of the peak, in a unit that all spectra share. */
  readonly power: number
}

/** Finds the clearest rhythm in evenly spaced values. @returns undefined if none stands out */
export function findRhythm(values: Float64Array): Peak | undefined {
  if (values.length < 2 * MIN_CYCLES) return undefined
  if (values.length < MIN_AVERAGED) return findPeak(values, values.length)
  const length = segmentLength(values)
  const fast = findPeak(values, length)
  // Only the whole recording shows a rhythm that its segments are too short for.
  const stride = Math.ceil(values.length / MAX_LONE)
  const means = Float64Array.from({ length: values.length / stride }, (_, k) =>
    meanOf(values.subarray(k * stride, (k + 1) * stride)),
  )
  const lone = findPeak(means, means.length, fast && (AVERAGED_CYCLES * stride) / length)
  const slow = lone && { ...lone, paces: lone.paces.map((pace) => pace / stride) }
  if (fast === undefined || slow === undefined) return fast ?? slow
  const order = fast.paces.at(-1)! / slow.paces.at(-1)!
  const isHarmonic = order < HARMONIC.most && Math.abs(order / Math.round(order) - 1) < HARMONIC.tolerance
  return slow.power > fast.power * (isHarmonic ? Math.min(1, order - 1) : order) ? slow : fast
}

/** Finds the exact pace of a rhythm near the given one. @returns undefined if its phase wanders */
export function findSteadyPace(values: Float64Array, pace: number): number | undefined {
  const [whole, parts] = [values.length, segmentLength(values)].map((length) => {
    const size = 2 ** Math.ceil(Math.log2(2 * length))
    const powers = measurePowers(values, length, size)
    const [from, to] = [
      Math.floor(pace * size * (1 - HARMONIC.tolerance)),
      Math.ceil(pace * size * (1 + HARMONIC.tolerance)),
    ]
    const power = powers.subarray(from, to + 1).reduce((a, b) => Math.max(a, b), 0)
    return { power, pace: placeTop(powers, powers.indexOf(power, from)) / size }
  })
  return whole!.power > STEADY_SHARE * parts!.power ? whole!.pace : undefined
}

function segmentLength(values: Float64Array): number {
  return 2 ** Math.floor(Math.log2(values.length / 4))
}

/** Places a top between its bins, by the parabola through their logarithms. */
function placeTop(powers: Float64Array, bin: number): number {
  const [before, here, after] = [-1, 0, 1].map((k) => Math.log(powers[bin + k]!)) as [number, number, number]
  return bin + (here >= Math.max(before, after) ? (after - before) / (2 * (2 * here - before - after)) || 0 : 0)
}

/** @param length - of a segment. @param fastest - in cycles a sample */
function findPeak(values: Float64Array, length: number, fastest = 0.5): Peak | undefined {
  const isAveraged = length < values.length
  // A lone segment is padded with zeros, so that a peak between its bins is placed exactly.
  const size = isAveraged ? length : 2 ** Math.ceil(Math.log2(4 * length))
  const [powers, width] = [measurePowers(values, length, size), size / length]
  const total = powers.reduce((sum, power) => sum + power, 0) / width
  const isTop = (bin: number): boolean =>
    bin >= MIN_CYCLES * width && powers[bin]! > powers[bin - 1]! && powers[bin]! >= powers[bin + 1]!
  function isPeak(bin: number): boolean {
    const reach = Math.min(bin - width, Math.max(16 * width, bin >> 2))
    const between = (from: number, to: number): number => median([...powers.subarray(from, to + 1)])
    if (!(powers[bin]! > MIN_SHARE * total)) return false
    if (isAveraged) return powers[bin]! > MIN_PROMINENCE.averaged * between(bin - reach, bin + Math.max(reach, 8))
    // The power of a drift falls with the frequency, so the slower side counts by itself too.
    const [below, above] = [
      between(bin - reach, bin - 1.5 * width),
      between(bin + 1.5 * width, bin + Math.max(reach, 12 * width)),
    ]
    const isNearEnd = bin + 12 * width > powers.length && bin > 12 * width
    const around = Math.max(above || below, isNearEnd ? below : Math.sqrt(below * above) || 0)
    return powers[bin]! > MIN_PROMINENCE.lone * around || repeats(values, size / bin)
  }
  const findNear = (place: number, least: number): number | undefined => {
    const reach = Math.max(1, Math.round(place * HARMONIC.tolerance))
    const bins = Array.from({ length: 2 * reach + 1 }, (_, k) => Math.round(place) - reach + k).filter(isTop)
    return bins.sort((a, b) => powers[b]! - powers[a]!).find((bin) => powers[bin]! >= least && isPeak(bin))
  }
  // Drifts and slow swells often have more power than the rhythm that was recorded, so faster peaks weigh more.
  const tops = [...powers.keys()]
    .filter((bin) => bin <= fastest * size && isTop(bin))
    .sort((a, b) => b * powers[b]! - a * powers[a]!)
  const best =
    tops.slice(0, MAX_TRIED_PEAKS).find(isPeak) ??
    tops
      .sort((a, b) => powers[b]! - powers[a]!)
      .slice(0, MAX_TRIED_PEAKS)
      .find(isPeak)
  if (best === undefined) return undefined
  const bins = [best]
  for (let order = 2; order <= HARMONIC.most; order++) {
    const first = findNear(best / order, HARMONIC.share * powers[best]!)
    if (
      first !== undefined &&
      (findNear((best * (order - 1)) / order, 0) !== undefined ||
        powers[first]! > powers[best]! ||
        (!isAveraged && repeats(values, size / first)))
    )
      bins.unshift(first)
  }
  const paces = bins.map((bin) => placeTop(powers, bin) / size)
  return { paces, share: powers[best]! / total, power: powers[best]! }
}

/** Whether the changes of the values come again after a period. In a few cycles, harmonics hide a peak of the spectrum. */
function repeats(values: Float64Array, period: number): boolean {
  const span = Math.ceil(period / REPEAT.steps)
  const changes = withoutTrend(values.subarray(span).map((value, k) => value - values[k]!))
  const correlate = (lag: number): number => {
    const [early, late] = [changes.subarray(0, -lag), changes.subarray(lag)]
    const dot = (a: Float64Array, b: Float64Array): number => a.reduce((sum, one, k) => sum + one * b[k]!, 0)
    return dot(early, late) / Math.sqrt(dot(early, early) * dot(late, late))
  }
  const lag = Math.round(period)
  const least = Math.max(REPEAT.least, REPEAT.errors / Math.sqrt((changes.length - lag) / span))
  // The changes of a smooth curve correlate at every lag.
  return correlate(lag) - Math.max(0, correlate(Math.ceil(lag / 3))) > least
}

function meanOf(values: Float64Array): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length
}

function withoutTrend(values: Float64Array): Float64Array {
  const [{ length }, mean] = [values, meanOf(values)]
  const middle = (length - 1) / 2
  const slope = (12 * values.reduce((sum, value, k) => sum + (value - mean) * (k - middle), 0)) / (length ** 3 - length)
  return values.map((value, k) => value - mean - slope * (k - middle))
}

/** Averages the spectra of overlapping segments, each without its trend, under a Hann window, and padded to `size`. */
function measurePowers(values: Float64Array, length: number, size: number): Float64Array {
  const powers = new Float64Array(size >> 1)
  const count = Math.floor((2 * values.length) / length) - 1
  for (let from = 0; length > 1 && from + length <= values.length; from += length / 2) {
    const [re, im] = [new Float64Array(size), new Float64Array(size)]
    re.set(
      withoutTrend(values.subarray(from, from + length)).map((value, k) => value * (1 - Math.cos((TURN * k) / length))),
    )
    transform(re, im)
    for (let k = 0; k < powers.length; k++) powers[k]! += (re[k]! ** 2 + im[k]! ** 2) / count / length ** 2
  }
  return powers
}

/** A fast Fourier transform in place. The length is a power of two, and `im` is zero. */
function transform(re: Float64Array, im: Float64Array): void {
  const { length } = re
  for (let k = 1, mirror = 0; k < length; k++) {
    for (let bit = length >> 1; !((mirror ^= bit) & bit);) bit >>= 1
    if (k < mirror) [re[k], re[mirror]] = [re[mirror]!, re[k]!]
  }
  for (let half = 1; half < length; half *= 2)
    for (let k = 0; k < half; k++) {
      const [cos, sin] = [Math.cos((Math.PI * k) / half), -Math.sin((Math.PI * k) / half)]
      for (let a = k, b = k + half; a < length; a += 2 * half, b += 2 * half) {
        const x = re[b]! * cos - im[b]! * sin
        const y = re[b]! * sin + im[b]! * cos
        re[b] = re[a]! - x
        im[b] = im[a]! - y
        re[a]! += x
        im[a]! += y
      }
    }
}
