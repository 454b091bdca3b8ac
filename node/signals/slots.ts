import type { Slot } from '../../protocols/signals/index.ts'
import { MIN_READINGS } from './settings.ts'
import type { Shape } from './types.ts'

/** A wave must cover this share of a slot, or the fit would say more about the gap than about the wave. */
const MIN_COVERED = 0.75
/** A rhythm with less than this share of the variance is leakage from another frequency. */
const MIN_POWER = 1e-4
/** Phasors whose mean is shorter than this turn at another frequency. */
const MIN_MEAN_PHASOR = 0.1

type Measured = Omit<Slot, 'number' | 'boundMs'>

const NO_RHYTHM: Measured = { re: 0, im: 0, value: 0 }

/** The sums over one slot. x is a reading less the first one, t its time in the slot, c is cos ωt and s is sin ωt. */
class Sums {
  n = 0
  first = 0
  from = Infinity
  to = -Infinity
  x = 0
  t = 0
  c = 0
  s = 0
  xx = 0
  xc = 0
  xs = 0
  tc = 0
  ts = 0
  cc = 0
  cs = 0
}

/** Turns readings into slots. Its memory does not depend on the rate of the readings or the length of a slot. */
export class SlotMaker {
  readonly #omega: number
  readonly #slotS: number
  readonly #kind: 'wave' | 'phases' | 'level'
  readonly #onSlot: (number: number, measured: Measured) => void
  #number = -Infinity
  #sums = new Sums()
  /** The mean of the last slot of a wave, without the rhythm, and its time. */
  #baseline = { number: NaN, mean: 0, time: 0 }

  constructor({ omega, slotUs }: Shape, arePhases: boolean, onSlot: (number: number, measured: Measured) => void) {
    this.#omega = omega ?? 0
    this.#slotS = slotUs / 1e6
    this.#kind = omega === null ? 'level' : arePhases ? 'phases' : 'wave'
    this.#onSlot = onSlot
  }

  /**
   * @param time - mesh time in seconds
   * @param value - a phase that is NaN stands for a moment without a rhythm
   * @param placedAt - the time that selects the slot, if the reading stands for a span
   * @returns false if the reading's slot is already complete
   */
  add(time: number, value: number, placedAt = time): boolean {
    const number = Math.floor(placedAt / this.#slotS)
    if (number < this.#number) return false
    if (number > this.#number) {
      this.flush()
      this.#number = number
    }
    const sums = this.#sums
    const t = time - number * this.#slotS
    if (sums.n++ === 0) sums.first = value
    if (this.#kind === 'level') sums.x += value - sums.first
    else if (this.#kind === 'wave') addSample(sums, value - sums.first, t, this.#omega * t)
    else if (!Number.isNaN(value)) {
      sums.c += Math.cos(value - this.#omega * t)
      sums.s += Math.sin(value - this.#omega * t)
    }
    return true
  }

  /** Completes the current slot. */
  flush(): void {
    const sums = this.#sums
    if (sums.n === 0) return
    const number = this.#number++
    this.#sums = new Sums()
    if (this.#kind === 'level') return this.#onSlot(number, { re: 0, im: 0, value: sums.first + sums.x / sums.n })
    const measured =
      this.#kind === 'wave' ? this.#fit(number, sums) : phasorOf(sums.c / sums.n, sums.s / sums.n, MIN_MEAN_PHASOR)
    if (measured !== undefined) this.#onSlot(number, measured)
  }

  /**
   * Fits x = a·cos ωt + b·sin ωt + mean by least squares. The trend comes from the means of this slot and the last one,
   * because a trend that is fitted within a single cycle cannot be told from the harmonics of the wave.
   */
  #fit(number: number, sums: Sums): Measured | undefined {
    const { n } = sums
    if (n < MIN_READINGS || ((sums.to - sums.from) * n) / (n - 1) < MIN_COVERED * this.#slotS) return undefined
    const [x, t, c, s] = [sums.x / n, sums.t / n, sums.c / n, sums.s / n]
    const [cc, cs, ss] = [sums.cc / n - c * c, sums.cs / n - c * s, 1 - sums.cc / n - s * s]
    const determinant = cc * ss - cs * cs
    if (!(determinant > 1e-3)) return NO_RHYTHM
    const solve = (slope: number): [number, number] => {
      const xc = sums.xc / n - x * c - slope * (sums.tc / n - t * c)
      const xs = sums.xs / n - x * s - slope * (sums.ts / n - t * s)
      return [(xc * ss - xs * cs) / determinant, (xs * cc - xc * cs) / determinant]
    }
    const flat = solve(0)
    const last = this.#baseline
    const mean = sums.first + x - flat[0] * c - flat[1] * s
    this.#baseline = { number, mean, time: t }
    const [a, b] = last.number === number - 1 ? solve((mean - last.mean) / (this.#slotS + t - last.time)) : flat
    const variance = sums.xx / n - x * x
    return variance > 0 ? phasorOf(a, -b, Math.sqrt(2 * MIN_POWER * variance)) : NO_RHYTHM
  }
}

function addSample(sums: Sums, x: number, t: number, angle: number): void {
  const c = Math.cos(angle)
  const s = Math.sin(angle)
  if (t < sums.from) sums.from = t
  if (t > sums.to) sums.to = t
  sums.x += x
  sums.t += t
  sums.c += c
  sums.s += s
  sums.xx += x * x
  sums.xc += x * c
  sums.xs += x * s
  sums.tc += t * c
  sums.ts += t * s
  sums.cc += c * c
  sums.cs += c * s
}

function phasorOf(re: number, im: number, least: number): Measured {
  const value = Math.hypot(re, im)
  return value > least ? { re: re / value, im: im / value, value } : NO_RHYTHM
}
