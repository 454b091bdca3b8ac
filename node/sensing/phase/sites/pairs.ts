import type { Slot } from '../../../../protocols/signals/index.ts'
import { estimateAngleError } from '../tracking/lag.ts'
import { falseAlarm } from '../statistics.ts'
import { isDoubtful, multiplySlots, wrap } from '../tracking/turns.ts'
import { isSlow } from '../tracking/band.ts'
import { latch, latchParams } from '../latch.ts'
import { MIN_EFFECTIVE_SAMPLES } from '../constants.ts'
import { realign, type Product } from './jumps.ts'

/** The time constant of the leaky mean, in slots. It is also that of the Emissary while the mesh is the reference. */
const TAU_SLOTS = 20
const MASTER_TAU_SLOTS = 40
/** The windows of neighbouring phasors overlap, so at worst only this share of them is independent. */
export const INDEPENDENT = 2 / 3
/** Slots that are older than this have lost all but a six-hundredth of their weight. */
export const WINDOW_SLOTS = 128
/** A single slot is always in step with another one, so fewer than this many say nothing. */
export const MIN_COMMON_SLOTS = 4
/** Slots weigh in the lag by their amplitudes, as in a cross spectrum, but a spike at most this many times the median. */
const MAX_LAG_WEIGHT = 3
/** After a longer gap, two sites need a new slot in common before their earlier ones count again. */
const MAX_LOST_SLOTS = 10
/** A lag that moves is in doubt by twice its distance from the mean with this time constant. */
const RECENT_TAU_SLOTS = 5
const LATCH = latchParams()

/** The recent slots of one site. */
export interface Series {
  readonly slots: ReadonlyMap<number, Slot>
  readonly newest: Slot | undefined
  /** The rhythm in rad/s, where it is known. */
  readonly omega?: number | null
}

export interface Pair {
  inStep: number
  locked: boolean
  nEff: number
  falseAlarm: number
  /** How far the second site is behind the first, in rad. */
  behind: number
  /** How far the slots leave `behind` in doubt, in rad. */
  angleError: number
  /** The sum of both clocks' error bounds. */
  boundMs: number
}

/** The slots that both sites have, oldest first. Slots from before a clock was in step are left out. */
export function commonSlots(a: Series, b: Series): [Slot, Slot][] {
  if (a.newest === undefined || b.newest === undefined) return []
  const end = Math.min(a.newest.number, b.newest.number)
  const needsBound = a.newest.boundMs + b.newest.boundMs < Infinity
  const common: [Slot, Slot][] = []
  for (let back = WINDOW_SLOTS - 1; back >= 0; back--) {
    const [one, other] = [a.slots.get(end - back), b.slots.get(end - back)]
    if (one !== undefined && other !== undefined && !(needsBound && one.boundMs + other.boundMs === Infinity))
      common.push([one, other])
  }
  return common
}

/** Leaky sums of three terms, with the effective number of slots behind them (Kish). */
class LeakySums {
  readonly terms: [number, number, number] = [0, 0, 0]
  weight = 0
  #squares = 0
  #number = -Infinity
  readonly #tauSlots: number
  readonly #decay: number

  constructor(tauSlots = TAU_SLOTS) {
    this.#tauSlots = tauSlots
    this.#decay = Math.exp(-1 / tauSlots)
  }

  add(number: number, x = 0, y = 0, z = 0): void {
    const decay = number === this.#number + 1 ? this.#decay : Math.exp((this.#number - number) / this.#tauSlots)
    this.#number = number
    this.terms[0] = decay * this.terms[0] + x
    this.terms[1] = decay * this.terms[1] + y
    this.terms[2] = decay * this.terms[2] + z
    this.weight = decay * this.weight + 1
    this.#squares = decay * decay * this.#squares + 1
  }

  get nEff(): number {
    return (this.weight * this.weight) / this.#squares
  }
}

/**
 * Returns conj(u_a) · u_b for each common slot, realigned after jumps. A slow rhythm has a second list, from the fits at
 * its nominal frequency. Those are steadier while the rhythm is near it, so the better list counts. It also has both
 * lists without its artefacts.
 */
function listProducts(a: Series, b: Series, common: readonly [Slot, Slot][]): Product[][] {
  const multiply = (isFixed: boolean, slots = common): Product[] =>
    slots.map(([u, v]) => {
      const { re, im } = multiplySlots(u, v, isFixed)
      return { u, v, re, im }
    })
  if ((a.newest!.track ?? b.newest!.track) === undefined) return [multiply(true)]
  if (!isSlow(a.omega ?? b.omega)) return [realign(multiply(false))]
  const clean = skipArtefacts(common)
  const whole = [realign(multiply(false)), multiply(true)]
  return clean === undefined ? whole : [...whole, realign(multiply(false, clean)), multiply(true, clean)]
}

/**
 * Counts a slot as lost if either site doubts it or a neighbour, whose window overlaps it. A liar gains nothing by
 * that, because it could as well send no slot.
 *
 * @returns undefined if no slot is doubtful, or if the rest is too little or too old for a verdict
 */
function skipArtefacts(common: readonly [Slot, Slot][]): [Slot, Slot][] | undefined {
  const doubted = new Set(common.flatMap(([u, v]) => (isDoubtful(u) || isDoubtful(v) ? u.number : [])))
  if (doubted.size === 0) return undefined
  const clean = common.filter(
    ([{ number }]) => !(doubted.has(number - 1) || doubted.has(number) || doubted.has(number + 1)),
  )
  const sums = new LeakySums()
  for (const [{ number }] of clean) sums.add(number)
  const isRecent = common.at(-1)![0].number - (clean.at(-1)?.[0].number ?? -Infinity) <= MAX_LOST_SLOTS
  return isRecent && INDEPENDENT * sums.nEff >= MIN_EFFECTIVE_SAMPLES ? clean : undefined
}

/** T is the leaky mean of conj(u_a)·u_b over equal slots, so a drift that both sites share cancels. */
export function compareRhythms(a: Series, b: Series): Pair | undefined {
  const common = commonSlots(a, b)
  if (common.length < MIN_COMMON_SLOTS) return undefined
  return listProducts(a, b, common)
    .map(judgeProducts)
    .reduce((best, one) => (one.inStep >= best.inStep ? one : best))
}

function judgeProducts(products: readonly Product[]): Pair {
  const sums = new LeakySums()
  const [cross, recent] = [new LeakySums(), new LeakySums(RECENT_TAU_SLOTS)]
  const powers = products.map(({ u, v }) => Math.abs(u.value * v.value)).filter((power) => power > 0)
  const usual = powers.toSorted((x, y) => x - y)[powers.length >> 1] ?? 1
  let inStep = 0
  let locked = false
  for (const { u, v, re, im } of products) {
    const boundMs = Math.min(u.boundMs + v.boundMs, 1e15)
    const weight = Math.min(MAX_LAG_WEIGHT, Math.abs(u.value * v.value) / usual)
    sums.add(u.number, re, im, boundMs)
    for (const one of [cross, recent]) one.add(u.number, weight * re, weight * im)
    inStep = Math.min(1, (sums.terms[0] ** 2 + sums.terms[1] ** 2) / sums.weight ** 2)
    locked = latch(LATCH, locked, inStep, INDEPENDENT * sums.nEff)
  }
  const { terms, weight } = sums
  const nEff = INDEPENDENT * sums.nEff
  const behind = -Math.atan2(cross.terms[1], cross.terms[0])
  const drift = 2 * Math.PI * Math.abs(wrap((behind + Math.atan2(recent.terms[1], recent.terms[0])) / (2 * Math.PI)))
  const angleError = estimateAngleError({ inStep, nEff }) + 2 * drift
  return { inStep, locked, nEff, falseAlarm: falseAlarm(nEff, inStep), behind, angleError, boundMs: terms[2] / weight }
}

/** |T_ab| over the Emissary's and the Master's window. */
export interface PairWindows {
  readonly emissary: number
  readonly master: number
  /** The effective samples behind the Emissary's window. */
  readonly nEff: number
  /** The number of slots that both sites have. */
  readonly slots: number
}

/** The number of slots in a row that give the Emissary's window so many effective samples. */
export function slotsWorth(nEff: number): number {
  return Math.round(2 * TAU_SLOTS * Math.atanh(Math.min(1, (nEff / INDEPENDENT) * Math.tanh(0.5 / TAU_SLOTS))))
}

export const NO_WINDOWS: PairWindows = { emissary: 0, master: 0, nEff: 0, slots: 0 }

/** A slot that either site has lost is skipped. A slot in which either site heard no rhythm counts as 0. */
export function pairWindows(a: Series, b: Series): PairWindows {
  const common = commonSlots(a, b)
  const last = common.at(-1)?.[0].number
  if (last === undefined || Math.min(a.newest!.number, b.newest!.number) - last > MAX_LOST_SLOTS) return NO_WINDOWS
  // The other site may be behind, but its slots from before a pause of this site say nothing about the time after it.
  if (lostAfter(a, last) > MAX_LOST_SLOTS) return NO_WINDOWS
  return listProducts(a, b, common)
    .map(sumWindows)
    .reduce((best, one) => (one.emissary + one.master >= best.emissary + best.master ? one : best))
}

function sumWindows(products: readonly Product[]): PairWindows {
  const [quick, slow] = [new LeakySums(), new LeakySums(MASTER_TAU_SLOTS)]
  for (const { u, re, im } of products) {
    quick.add(u.number, re, im)
    slow.add(u.number, re, im)
  }
  const length = ({ terms, weight }: LeakySums): number => Math.min(1, Math.hypot(terms[0], terms[1]) / weight)
  return { emissary: length(quick), master: length(slow), nEff: INDEPENDENT * quick.nEff, slots: products.length }
}

function lostAfter({ slots, newest }: Series, number: number): number {
  let lost = newest!.number - number
  for (let back = Math.min(lost, WINDOW_SLOTS) - 1; back >= 0; back--) if (slots.has(newest!.number - back)) lost -= 1
  return lost
}

/** The correlation of the changes from slot to slot. @returns undefined also if a level does not change */
export function compareLevels(a: Series, b: Series): Pair | undefined {
  const common = commonSlots(a, b)
  if (common.length <= MIN_COMMON_SLOTS) return undefined
  const sums = new LeakySums()
  let inStep = NaN
  let locked = false
  for (let k = 1; k < common.length; k++) {
    const [[u, v], [lastU, lastV]] = [common[k]!, common[k - 1]!]
    const [du, dv] = [u.value - lastU.value, v.value - lastV.value]
    sums.add(u.number, du * dv, du * du, dv * dv)
    inStep = Math.max(-1, Math.min(1, sums.terms[0] / Math.sqrt(sums.terms[1]) / Math.sqrt(sums.terms[2])))
    locked = latch(LATCH, locked, inStep * Math.abs(inStep), sums.nEff)
  }
  if (Number.isNaN(inStep)) return undefined
  const { nEff } = sums
  const chance = inStep <= 0 ? 1 : (1 - inStep * inStep) ** ((nEff - 1) / 2)
  return { inStep, locked, nEff, falseAlarm: chance, behind: 0, angleError: 0, boundMs: 0 }
}
