import { unit, type Complex } from '../complex.ts'

/** A fit of a wave and its mean needs this many readings. */
export const MIN_READINGS = 4
/** A wave must cover this many slots of its window of two, or the fit would say more about the gap than about the wave. */
const MIN_COVERED_SLOTS = 1.5
/** A rhythm with less than this share of the variance is leakage from another frequency. */
const MIN_POWER = 1e-4
/** Phasors whose mean is shorter than this turn at another frequency. */
const MIN_MEAN_PHASOR = 0.1

/** How a site measures a signal. Only sites with the same shape are compared. */
export interface Shape {
  /** The rhythm in rad/s, or null for a level. */
  readonly omega: number | null
  readonly slotUs: number
}

/** A rhythm has a unit phasor and its amplitude. A level has its mean, its least and its greatest. */
export interface Measured {
  readonly re: number
  readonly im: number
  readonly value: number
  readonly least?: number
  readonly greatest?: number
}

const NO_RHYTHM: Measured = { re: 0, im: 0, value: 0 }

/** The weighted sums over one window. x is a reading less the first one, c is cos ωt and s is sin ωt. */
export class Sums {
  n = 0
  weight = 0
  first = 0
  from = Infinity
  to = -Infinity
  least = Infinity
  greatest = -Infinity
  x = 0
  c = 0
  s = 0
  xx = 0
  xc = 0
  xs = 0
  cc = 0
  cs = 0
  t = 0

  get variance(): number {
    return this.xx / this.weight - (this.x / this.weight) ** 2
  }

  add(weight: number, value: number, t: number, c: number, s: number): void {
    if (this.n++ === 0) this.first = value
    const x = value - this.first
    if (t < this.from) this.from = t
    if (t > this.to) this.to = t
    if (value < this.least) this.least = value
    if (value > this.greatest) this.greatest = value
    this.weight += weight
    this.t += weight * t
    this.x += weight * x
    this.c += weight * c
    this.s += weight * s
    this.xx += weight * x * x
    this.xc += weight * x * c
    this.xs += weight * x * s
    this.cc += weight * c * c
    this.cs += weight * c * s
  }
}

type OnSlot = (number: number, measured: Measured, sums: Sums) => void

/**
 * Turns readings into slots. Its memory does not depend on the rate of the readings or the length of a slot.
 *
 * A rhythm is measured at the beginning of each slot, under a triangular window that spans this slot and the one before.
 * That window keeps trends, harmonics and faster rhythms out of the phase, even if a slot holds only one cycle.
 */
export class SlotMaker {
  readonly #omega: number
  readonly #slotS: number
  readonly #kind: 'wave' | 'phases' | 'level'
  readonly #onSlot: OnSlot
  /** Turns a reading's phasor from the current slot to the next, which spares a sine and a cosine. */
  readonly #turn: Complex
  #number = -Infinity
  #current = new Sums()
  #next = new Sums()

  constructor({ omega, slotUs }: Shape, arePhases: boolean, onSlot: OnSlot) {
    this.#omega = omega ?? 0
    this.#slotS = slotUs / 1e6
    this.#kind = omega === null ? 'level' : arePhases ? 'phases' : 'wave'
    this.#onSlot = onSlot
    this.#turn = unit((arePhases ? 1 : -1) * this.#omega * this.#slotS)
  }

  /**
   * @param time - mesh time in seconds
   * @param value - a phase that is NaN stands for a moment without a rhythm
   * @param placedAt - the middle of the span that the reading stands for
   * @param magnitude - the amplitude that belongs to a phase
   * @returns false if the reading's slot is already complete
   */
  add(time: number, value: number, placedAt = time, magnitude = 1): boolean {
    const position = placedAt / this.#slotS
    const number = Math.floor(position)
    if (number < this.#number) return false
    if (number > this.#number) this.flush()
    if (number > this.#number) {
      this.#number = number
      this.#current = new Sums()
    }
    const t = time - number * this.#slotS
    if (this.#kind === 'level') this.#current.add(1, value, t, 1, 0)
    else if (this.#kind === 'wave') this.#addToBoth(position - number, value, t, this.#omega * t)
    else this.#addToBoth(position - number, magnitude, t, value - this.#omega * t)
    return true
  }

  /**
   * Discards the current slot if it lies well after `time`. Mesh time goes back when a wrong clock is corrected, and all
   * readings would otherwise be refused until it had caught up.
   */
  startOverIfAfter(time: number): void {
    if (this.#number <= Math.floor(time / this.#slotS) + 1) return
    this.#number = -Infinity
    this.#current = new Sums()
    this.#next = new Sums()
  }

  /** Completes the current slot. */
  flush(): void {
    const sums = this.#current
    if (sums.n === 0) return
    const number = this.#number++
    this.#current = this.#next
    this.#next = new Sums()
    const measured = this.#measure(sums)
    if (measured !== undefined) this.#onSlot(number, measured, sums)
  }

  #addToBoth(nextWeight: number, value: number, t: number, angle: number): void {
    const c = Math.cos(angle) || 0
    const s = Math.sin(angle) || 0
    const { re, im } = this.#turn
    this.#current.add(1 - nextWeight, value, t, c, s)
    this.#next.add(nextWeight, value, t - this.#slotS, c * re - s * im, s * re + c * im)
  }

  #measure(sums: Sums): Measured | undefined {
    const { n, weight, least, greatest } = sums
    if (this.#kind === 'level') return { re: 0, im: 0, value: sums.first + sums.x / weight, least, greatest }
    if (this.#kind === 'phases') return phasorOf(sums.c / weight, sums.s / weight, MIN_MEAN_PHASOR)
    const isCovered = n > MIN_READINGS && ((sums.to - sums.from) * n) / (n - 1) >= MIN_COVERED_SLOTS * this.#slotS
    return isCovered ? fitWave(sums) : undefined
  }
}

/** Fits x = a·cos ωt + b·sin ωt + mean by weighted least squares. */
export function fitWave(sums: Sums): Measured {
  const { weight } = sums
  const x = sums.x / weight
  const c = sums.c / weight
  const s = sums.s / weight
  const cc = sums.cc / weight - c * c
  const cs = sums.cs / weight - c * s
  const ss = 1 - sums.cc / weight - s * s
  const xc = sums.xc / weight - x * c
  const xs = sums.xs / weight - x * s
  const variance = sums.xx / weight - x * x
  const determinant = cc * ss - cs * cs
  if (!(determinant > 1e-3 && variance > 0)) return NO_RHYTHM
  const a = (xc * ss - xs * cs) / determinant
  const b = (xs * cc - xc * cs) / determinant
  return phasorOf(a, -b, Math.sqrt(2 * MIN_POWER * variance))
}

function phasorOf(re: number, im: number, least: number): Measured {
  const value = Math.hypot(re, im)
  return value > least ? { re: re / value, im: im / value, value } : NO_RHYTHM
}
