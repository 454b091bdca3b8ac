import { inner, magnitudeSquared } from '../complex.ts'
import { goertzel, type Reading } from '../goertzel.ts'
import type { Sample } from '../oscillator/transducer.ts'
import { median, toTurns, TURN, wrap } from './turns.ts'

const BLOCKS = 4
const BINS_PER_CYCLE = 16
/** Turns that change by more than this from block to block are noise, which has no frequency anyway. */
const MAX_BEND = 0.15
/** A frequency is an alias if it has less than this share of the power that the blocks saw. */
const MIN_SHARE = 0.25
/** A wave that is whole turns away reaches a block only through the fit of the trend, so this share of that fit counts too. */
const TREND_SHARE = 0.04
/** A mean frequency has forgotten an alias once it is within this many turns a block of the present one. */
const SETTLED = 0.05

interface Bin {
  readonly number: number
  count: number
  time: number
  value: number
}

/**
 * Notices when the wave of the signal `default` is over half a turn a block from its nominal frequency. Its blocks then
 * turn as they would at another frequency, but the readings have no power there.
 */
export class AliasCheck {
  readonly #nominalHz: number
  readonly #mostReadings: number
  #bins: Bin[] = []
  #blocks: Sample[] = []
  #isAliased: boolean | undefined
  #wasAliased = false

  constructor(omega: number, readingsPerBlock: number) {
    this.#nominalHz = omega / TURN
    this.#mostReadings = (BLOCKS + 1) * readingsPerBlock
  }

  get isAliased(): boolean {
    this.#isAliased ??= this.#judge()
    this.#wasAliased ||= this.#isAliased
    return this.#isAliased
  }

  /** Whether a mean over many blocks is free of aliases. */
  confirms(meanHz: number): boolean {
    if (this.isAliased) return false
    const last = this.#wasAliased ? this.#listSteps().at(-1) : undefined
    if (last !== undefined && Math.abs(meanHz - last.hz) * last.spanS < SETTLED) this.#wasAliased = false
    return !this.#wasAliased
  }

  takeReadings(readings: readonly Reading[]): void {
    for (const { time, value, valid } of readings.slice(-this.#mostReadings)) {
      if (!valid) continue
      const number = Math.floor(time * this.#nominalHz * BINS_PER_CYCLE)
      const last = this.#bins.at(-1)
      if (last?.number !== number) this.#bins.push({ number, count: 1, time, value })
      else {
        last.time += (time - last.time) / ++last.count
        last.value += (value - last.value) / last.count
      }
    }
    if (this.#bins.length > 2 * this.#mostReadings) this.#bins = this.#bins.slice(-this.#mostReadings)
  }

  takeBlocks(blocks: readonly Sample[]): void {
    this.#blocks = [...this.#blocks, ...blocks.slice(-BLOCKS)].slice(-BLOCKS)
    this.#bins = this.#bins.filter(({ time }) => time >= this.#blocks[0]!.time)
    this.#isAliased = undefined
  }

  #listSteps(): { timeS: number; spanS: number; hz: number }[] {
    return this.#blocks.slice(1).flatMap((block, at) => {
      const before = this.#blocks[at]!
      const spanS = block.time - before.time
      const hz = this.#nominalHz + wrap(toTurns(inner(before, block)) - this.#nominalHz * spanS) / spanS
      return before.valid && block.valid && spanS > 0 ? { timeS: block.time, spanS, hz } : []
    })
  }

  #judge(): boolean {
    const steps = this.#listSteps()
    const isBent = steps.slice(1).some(({ hz, spanS }, at) => Math.abs(wrap((hz - steps[at]!.hz) * spanS)) > MAX_BEND)
    if (steps.length === 0 || isBent) return false
    const shares = steps.map(({ timeS, spanS, hz }) => {
      const both = this.#bins.filter(({ time }) => time >= timeS - spanS && time < timeS + spanS)
      const one = both.filter(({ time }) => time >= timeS)
      const values = new Float64Array(one.map(({ value }) => value))
      const offsets = new Float64Array(one.map(({ time }) => time - timeS))
      const fitted = magnitudeSquared(goertzel(values, offsets, TURN * this.#nominalHz))
      // Harmonics leak into the fit, and a trend leaks into the plain sum.
      const seen = Math.min(fitted, measurePower(one, this.#nominalHz, timeS, Infinity))
      return measurePower(both, hz, timeS, spanS) / Math.max(seen, TREND_SHARE * fitted)
    })
    return median(shares) < MIN_SHARE
  }
}

/** Measures under a triangle, which hides each wave that is a whole number of turns in `halfS` away. */
function measurePower(bins: readonly Bin[], hz: number, centreS: number, halfS: number): number {
  const weigh = ({ time, count }: Bin): number => count * (1 - Math.abs(time - centreS) / halfS)
  const total = bins.reduce((sum, bin) => sum + weigh(bin), 0)
  const mean = bins.reduce((sum, bin) => sum + weigh(bin) * bin.value, 0) / total
  const sum = { re: 0, im: 0 }
  for (const bin of bins) {
    const part = (2 * weigh(bin) * (bin.value - mean)) / total
    sum.re += part * Math.cos(TURN * hz * (bin.time - centreS))
    sum.im += part * Math.sin(TURN * hz * (bin.time - centreS))
  }
  return magnitudeSquared(sum)
}
