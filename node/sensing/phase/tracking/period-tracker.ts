import { fitWave, MIN_READINGS, Sums } from './maker.ts'
import { median, toTurns, TURN } from './turns.ts'
import { doubt, makeRoughTrack, type Finding, type Rhythm } from './types.ts'

const WINDOW_SLOTS = 8
/** Readings are averaged down to this many for each cycle at the top of the band. */
const BINS_PER_CYCLE = 12
/** The wave has a period if it repeats at least this well. */
const MIN_CLARITY = 0.5
/** The period is the shortest lag that reaches this share of the best one. */
const OCTAVE_SHARE = 0.7
/** A period counts if it is within this factor of the median of so many findings. */
const USUAL = { findings: 15, factor: 1.4 }
/** A fit that explains less of the variance than this, or than this part of what it used to, has lost the rhythm. */
const LOST = { share: 2e-3, part: 0.15 }
/** A new pace counts at once if it shows in so many of the slowest cycles, and explains this share of the variance. */
const CHANGE = { cycles: 1.6, share: 0.7 }
/** The pace from before an artefact is the median of so many findings. */
const FORMER_FINDINGS = 61
/** If the means keep less than this share of the readings' variance, they may only hold an alias of a fast wave. */
const MIN_KEPT_VARIANCE = 0.01

/** The mean of the readings in a short span. */
interface Bin {
  readonly number: number
  count: number
  timeS: number
  value: number
}

/** Tracks a slow wave of any form, such as a pulse or a breath. It finds the period, and fits the wave at that period. */
export class PeriodTracker {
  readonly #rhythm: Rhythm
  readonly #binS: number
  readonly #bins: Bin[] = []
  readonly #findings: number[] = []
  readonly #history: { hz: number; share: number }[] = []
  /** The last frequency that was found, and the share of the variance that its fits explained. */
  #held: { hz: number; share: number } | undefined

  constructor(rhythm: Rhythm) {
    this.#rhythm = rhythm
    this.#binS = 1 / (BINS_PER_CYCLE * Math.max(rhythm.band[1], 2 * rhythm.nominalHz))
  }

  add(timeS: number, value: number): void {
    const number = Math.floor(timeS / this.#binS)
    const last = this.#bins.at(-1)
    if (last === undefined || number > last.number) {
      if (this.#bins.push({ number, count: 1, timeS, value }) * this.#binS > WINDOW_SLOTS * this.#rhythm.slotS)
        this.#bins.shift()
      return
    }
    last.count += 1
    last.timeS += (timeS - last.timeS) / last.count
    last.value += (value - last.value) / last.count
  }

  /** Takes note of a frequency that the fit at the nominal one has shown. */
  confirm(hz: number, share: number): void {
    this.#remember(hz)
    this.#hold(hz, share)
  }

  /** Measures the slot that begins at this time. @param variance - that of the slot's readings */
  measure(timeS: number, variance: number): Finding {
    const { band, slotS } = this.#rhythm
    if (!(variance > 0)) return doubt('no-signal')
    const bins = this.#bins.filter(
      (bin) => bin.timeS <= timeS + slotS && bin.timeS > timeS - (WINDOW_SLOTS - 1) * slotS,
    )
    if (bins.length < 4 * MIN_READINGS || (timeS + slotS - bins[0]!.timeS) * band[0] < 2.5) return doubt('sparse')
    const found = this.#findHz(bins, 1.5 / band[0])
    if (found > 0) this.#remember(found)
    const usual = median(this.#findings)
    const isUsual = found < USUAL.factor * usual && usual < USUAL.factor * found
    if (isUsual && !this.#isInBand(found)) return doubt('outside-band')
    if (!isUsual) this.#recall(bins, timeS, variance)
    const fit = this.#fit(bins, timeS, variance, isUsual ? found : this.#held?.hz)
    const usualShare = this.#held?.share ?? fit?.share ?? 0
    const changed = (fit?.share ?? 0) < CHANGE.share * usualShare && this.#followChange(bins, timeS, variance)
    if (changed) return changed
    if (fit === undefined) return doubt('noisy')
    if (isUsual) this.#hold(found, usualShare + (fit.share - usualShare) / WINDOW_SLOTS)
    if (fit.share < LOST.part * usualShare) return doubt('noisy')
    return isUsual ? fit : { ...fit, track: { ...fit.track, state: 'held' } }
  }

  #hold(hz: number, share: number): void {
    this.#held = { hz, share }
    if (this.#history.push(this.#held) > FORMER_FINDINGS) this.#history.shift()
  }

  /** An artefact can pass for a new pace. The former pace returns as soon as it explains the wave better again. */
  #recall(bins: readonly Bin[], timeS: number, variance: number): void {
    const former = this.#history.toSorted((a, b) => a.hz - b.hz)[this.#history.length >> 1]
    if (former === undefined || Math.max(former.hz / this.#held!.hz, this.#held!.hz / former.hz) < USUAL.factor) return
    const [before, now] = [former, this.#held!].map(({ hz }) => this.#fit(bins, timeS, variance, hz)?.share ?? 0)
    if (before! <= Math.max(now!, CHANGE.share * former.share)) return
    this.#findings.fill(former.hz)
    this.#held = former
  }

  /** The whole window shows a new pace only after several slots, so its end is tried alone. */
  #followChange(bins: readonly Bin[], timeS: number, variance: number): Finding | undefined {
    const { band, slotS } = this.#rhythm
    const last = bins.filter((bin) => bin.timeS > timeS + slotS - CHANGE.cycles / band[0])
    const hz = this.#findHz(last, 1 / band[0])
    const fit = this.#isInBand(hz) ? this.#fit(bins, timeS, variance, hz) : undefined
    if (fit === undefined || fit.share < CHANGE.share) return undefined
    this.#findings.fill(hz)
    this.#held = { hz, share: fit.share }
    return fit
  }

  #findHz(bins: readonly Bin[], longestS: number): number {
    return 1 / (this.#binS * findPeriod(listSlopes(bins, this.#binS), longestS / this.#binS))
  }

  #isInBand(hz: number): boolean {
    return hz >= 0.99 * this.#rhythm.band[0] && hz <= 1.01 * this.#rhythm.band[1]
  }

  /** @returns undefined unless the wave has this frequency; `share` is the part of the variance that it explains */
  #fit(bins: readonly Bin[], timeS: number, variance: number, hz?: number): (Finding & { share: number }) | undefined {
    if (hz === undefined) return undefined
    const { slotS, nominalHz } = this.#rhythm
    const halfS = Math.max(1, Math.round(hz * slotS)) / hz
    // The readings end with the slot, so a longer window lies earlier.
    const sums = sumWindow(bins, timeS, Math.min(0, slotS - halfS), halfS, hz)
    if (sums.n <= MIN_READINGS * halfS * hz || sums.variance < MIN_KEPT_VARIANCE * variance) return undefined
    const wave = fitWave(sums)
    const share = wave.value ** 2 / 2 / sums.variance
    const track = makeRoughTrack(toTurns(wave), (hz - nominalHz) * slotS)
    return share > LOST.share ? { track, amplitude: wave.value, share } : undefined
  }

  #remember(hz: number): void {
    if (this.#findings.push(hz) > USUAL.findings) this.#findings.shift()
  }
}

function sumWindow(bins: readonly Bin[], timeS: number, centreS: number, halfS: number, hz: number): Sums {
  const sums = new Sums()
  for (const bin of bins) {
    const t = bin.timeS - timeS
    const weight = bin.count * (1 - Math.abs(t - centreS) / halfS)
    if (weight > 0) sums.add(weight, bin.value, t, Math.cos(TURN * hz * t), Math.sin(TURN * hz * t))
  }
  return sums
}

/** Returns the smoothed slopes at even times. Values would mislead, because the breath in a pulse wave can exceed the pulse. */
function listSlopes(bins: readonly Bin[], binS: number): number[] {
  const even: number[] = []
  for (let k = 1; k < bins.length; k++) {
    const [from, to] = [bins[k - 1]!, bins[k]!]
    for (let timeS; (timeS = bins[0]!.timeS + even.length * binS) < to.timeS;)
      even.push(from.value + ((to.value - from.value) * (timeS - from.timeS)) / (to.timeS - from.timeS))
  }
  const sums = even.slice(3).map((value, k) => value + even[k]! + even[k + 1]! + even[k + 2]!)
  const slopes = sums.slice(5).map((sum, k) => sum - sums[k]!)
  const drift = slopes.reduce((sum, slope) => sum + slope, 0) / slopes.length
  return slopes.map((slope) => slope - drift)
}

/** Autocorrelates. It looks beyond the band, because it would otherwise halve a fast pulse. @returns the lag, or NaN */
function findPeriod(values: readonly number[], longest: number): number {
  const likeness = Array.from({ length: Math.ceil(longest) + 2 }, (_, lag) => {
    let both = 0
    let power = 0
    for (let k = lag; k < values.length; k++) {
      both += 2 * values[k]! * values[k - lag]!
      power += values[k]! * values[k]! + values[k - lag]! * values[k - lag]!
    }
    return both / power
  })
  const peaks: { lag: number; clarity: number }[] = []
  for (let lag = likeness.findIndex((one) => one < 0) + 1; lag > 0 && lag < likeness.length - 1; lag++) {
    const [before, here, after] = [likeness[lag - 1]!, likeness[lag]!, likeness[lag + 1]!]
    if (!(here > before && here >= after)) continue
    const shift = (after - before) / (2 * (2 * here - before - after))
    peaks.push({ lag: lag + shift, clarity: here + ((after - before) * shift) / 4 })
  }
  const best = Math.max(...peaks.map(({ clarity }) => clarity))
  return best >= MIN_CLARITY ? peaks.find(({ clarity }) => clarity >= OCTAVE_SHARE * best)!.lag : NaN
}
