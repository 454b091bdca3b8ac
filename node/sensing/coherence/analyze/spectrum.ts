import { median, TURN } from '../../phase/index.ts'

/** A rhythm needs this many cycles in one segment of the recording. */
const MIN_CYCLES = 4
/** A peak is a rhythm if it has so many times the power of the bins around it. Noise scatters more in a lone segment. */
const MIN_PROMINENCE = { averaged: 7, lone: 30 }
const MIN_AVERAGED = 512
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
}

/** Finds the clearest rhythm in evenly spaced values. @returns undefined if none stands out */
export function findRhythm(values: Float64Array): Peak | undefined {
  const isAveraged = values.length >= MIN_AVERAGED
  const length = 2 ** Math.floor(Math.log2(isAveraged ? values.length / 4 : values.length))
  const powers = measurePowers(values, length)
  const total = powers.reduce((sum, power) => sum + power, 0)
  const isTop = (bin: number): boolean =>
    bin >= MIN_CYCLES && powers[bin]! > powers[bin - 1]! && powers[bin]! >= powers[bin + 1]!
  function isPeak(bin: number): boolean {
    const reach = Math.min(bin - 1, Math.max(16, bin >> 2))
    const around = median([...powers.subarray(bin - reach, bin + Math.max(reach, 8) + 1)])
    return powers[bin]! > Math.max(MIN_SHARE * total, MIN_PROMINENCE[isAveraged ? 'averaged' : 'lone'] * around)
  }
  const findNear = (place: number, least: number): number | undefined => {
    const reach = Math.max(1, Math.round(place * HARMONIC.tolerance))
    const bins = Array.from({ length: 2 * reach + 1 }, (_, k) => Math.round(place) - reach + k).filter(isTop)
    return bins.sort((a, b) => powers[b]! - powers[a]!).find((bin) => powers[bin]! >= least && isPeak(bin))
  }
  // Drifts and slow swells often have more power than the rhythm that was recorded, so faster peaks weigh more.
  const tops = [...powers.keys()].filter(isTop).sort((a, b) => b * powers[b]! - a * powers[a]!)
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
      (findNear((best * (order - 1)) / order, 0) !== undefined || powers[first]! > powers[best]!)
    )
      bins.unshift(first)
  }
  const paces = bins.map((bin) => {
    const [before, here, after] = [-1, 0, 1].map((k) => Math.log(powers[bin + k]!)) as [number, number, number]
    return (bin + ((after - before) / (2 * (2 * here - before - after)) || 0)) / length
  })
  return { paces, share: powers[best]! / total }
}

/** Adds up the spectra of overlapping segments, each without its trend and under a Hann window. */
function measurePowers(values: Float64Array, length: number): Float64Array {
  const powers = new Float64Array(length >> 1)
  for (let from = 0; length > 1 && from + length <= values.length; from += length / 2) {
    const segment = values.subarray(from, from + length)
    const middle = (length - 1) / 2
    const mean = segment.reduce((sum, value) => sum + value, 0) / length
    const slope =
      (12 * segment.reduce((sum, value, k) => sum + (value - mean) * (k - middle), 0)) / (length ** 3 - length)
    const re = segment.map((value, k) => (value - mean - slope * (k - middle)) * (1 - Math.cos((TURN * k) / length)))
    const im = new Float64Array(length)
    transform(re, im)
    for (let k = 0; k < powers.length; k++) powers[k]! += re[k]! ** 2 + im[k]! ** 2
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
