// Compares the sites of a signal over a past span. The offline verifier runs this too, so it must not need a node.
import {
  INDEPENDENT,
  MIN_COMMON_SLOTS,
  areClocksTooCoarse,
  ASSUMED_ERROR_MS,
  chooseBand,
  falseAlarm,
  hasSteadyAngle,
  isSlow,
  multiplySlots,
  Tracker,
  type TrackedSlot as Slot,
} from '../../../../sensing/phase/index.ts'
import type { Columns } from '../format/columns.ts'
import type { PastComparison } from './comparison.ts'
import { PastFrequency } from './frequency.ts'
import { Statistics } from './statistics.ts'

/** With more sites than this, each is compared only with the reference. */
const MAX_ALL_PAIRS = 16

/** How a site measures a signal. Only sites with the same rhythm and slot are compared. */
export interface PastShape {
  readonly rhythmHz: number | null
  readonly slotUs: number
  readonly phases: boolean
}

export interface PastSite extends PastShape {
  readonly name: string
  readonly peerId: string
  /** The site's readings in the order of their times. */
  readonly runs: AsyncIterable<Columns>
}

/** One site while its readings are turned into slots. */
export class Lane {
  readonly site: PastSite
  readonly statistics = new Statistics()
  /** The slots that wait for those of the other sites. */
  readonly waiting: Slot[] = []
  /** No slot with a lower number will follow. */
  next = -Infinity
  /** The error of the site's times, unless all of them are exact. */
  errorMs = 0
  readonly sums = { slots: 0, amplitude: 0 }
  readonly frequency: PastFrequency | undefined
  readonly #runs: AsyncIterator<Columns>
  readonly #maker: Tracker
  #last: Slot | undefined

  constructor(site: PastSite) {
    const { rhythmHz, slotUs, phases } = site
    const omega = rhythmHz === null ? null : 2 * Math.PI * rhythmHz
    this.site = site
    this.#runs = site.runs[Symbol.asyncIterator]()
    this.frequency = rhythmHz === null ? undefined : new PastFrequency(rhythmHz, slotUs / 1e6)
    // Kept readings do not name the band of their site.
    const band = chooseBand(rhythmHz ?? 0, slotUs / 1e6, true)
    this.#maker = new Tracker({ omega, slotUs }, { arePhases: phases, band, onSlot: (slot) => this.#take(slot) })
  }

  async advance(): Promise<void> {
    const step = await this.#runs.next()
    if (step.done === true) {
      this.#maker.flush()
      this.next = Infinity
      return
    }
    const { timesUs, values } = step.value
    this.statistics.add(step.value)
    if (step.value.hasExactTimes !== true) this.errorMs = ASSUMED_ERROR_MS
    for (let at = 0; at < timesUs.length; at++) this.#maker.add(timesUs[at]! / 1e6, values[at]!)
    this.next = (this.#last?.number ?? -Infinity) + 1
  }

  async close(): Promise<void> {
    await this.#runs.return?.()
  }

  #take(slot: Slot): void {
    this.sums.slots += 1
    this.sums.amplitude += slot.value
    this.frequency?.add(slot)
    this.#last = slot
    this.waiting.push(slot)
  }
}

/** Every common slot of the span counts alike, unlike in the live comparison, which forgets. */
class Pair {
  readonly a: Lane
  readonly b: Lane
  #count = 0
  readonly #sums = [0, 0, 0, 0]
  /** The same from the fits at the nominal frequency, which count for a slow rhythm unless they are clearly worse. */
  readonly #fixedSums = [0, 0, 0, 0]
  #before: [Slot, Slot] | undefined

  constructor(a: Lane, b: Lane) {
    this.a = a
    this.b = b
  }

  add(u: Slot, v: Slot): void {
    const [lastU, lastV] = this.#before ?? [u, v]
    const [du, dv, { re, im }] = [u.value - lastU.value, v.value - lastV.value, multiplySlots(u, v)]
    // Slots weigh in the lag by their amplitudes, as in a cross spectrum.
    const weight = u.value * v.value
    const terms = this.a.site.rhythmHz === null ? [du * dv, du * du, dv * dv] : [re, im, weight * re, weight * im]
    for (const [k, term] of terms.entries()) this.#sums[k]! += term
    if (isSlow(2 * Math.PI * (this.a.site.rhythmHz ?? Infinity))) {
      const fixed = multiplySlots(u, v, true)
      for (const [k, term] of [fixed.re, fixed.im, weight * fixed.re, weight * fixed.im].entries())
        this.#fixedSums[k]! += term
    }
    this.#before = [u, v]
    this.#count += 1
  }

  /** `behind` is in rad. @returns undefined for too few slots, or for a level that does not change */
  get result(): { inStep: number; nEff: number; falseAlarm: number; behind: number } | undefined {
    const length = ([re, im]: number[]): number => Math.hypot(re!, im!)
    const [x = 0, y = 0, z = 0, w = 0] =
      length(this.#fixedSums) > 0.95 * length(this.#sums) ? this.#fixedSums : this.#sums
    const count = this.#count
    if (count < MIN_COMMON_SLOTS) return undefined
    if (this.a.site.rhythmHz !== null) {
      const inStep = Math.min(1, (x * x + y * y) / count ** 2)
      const nEff = INDEPENDENT * count
      return { inStep, nEff, falseAlarm: falseAlarm(nEff, inStep), behind: -Math.atan2(w, z) }
    }
    const inStep = Math.max(-1, Math.min(1, x / Math.sqrt(y) / Math.sqrt(z)))
    const chance = inStep <= 0 ? 1 : (1 - inStep * inStep) ** ((count - 2) / 2)
    return Number.isNaN(inStep) ? undefined : { inStep, nEff: count, falseAlarm: chance, behind: 0 }
  }
}

/**
 * Reads all sites side by side, so it holds only one run of readings for each.
 *
 * @param sites - at least one; the first is the reference
 */
export async function comparePast(sites: readonly PastSite[]): Promise<PastComparison> {
  const lanes = sites.map((site) => new Lane(site))
  const reference = lanes[0]!
  const { rhythmHz, slotUs } = reference.site
  const alike = lanes.filter(({ site }) => site.rhythmHz === rhythmHz && site.slotUs === slotUs)
  const firsts = alike.length > MAX_ALL_PAIRS ? [reference] : alike
  const pairs = firsts.flatMap((a, at) => alike.slice(at + 1).map((b) => new Pair(a, b)))
  try {
    await readAlong(alike, (ready) => addToPairs(pairs, ready))
    for (const lane of lanes) await readAlong([lane], () => undefined)
  } finally {
    await Promise.all(lanes.map((lane) => lane.close()))
  }
  const found = pairs.filter(({ result }) => result !== undefined)
  const steps = found.map(({ result }) => result!.inStep).toSorted((a, b) => a - b)
  const frequency = reference.frequency?.result ?? { frequencyHz: null }
  return {
    kind: rhythmHz === null ? 'level' : 'rhythm',
    rhythmHz,
    ...frequency,
    slotS: slotUs / 1e6,
    together: steps.length === 0 ? null : (steps[(steps.length - 1) >> 1]! + steps[steps.length >> 1]!) / 2,
    compared: new Set(found.flatMap(({ a, b }) => [a, b])).size,
    reference: reference.site.name,
    sites: lanes.map((lane) => {
      const pair = pairs.find(({ a, b }) => a === reference && b === lane)
      return { ...rowOf(lane, pair, frequency.frequencyHz ?? rhythmHz), isDifferent: !alike.includes(lane) }
    }),
  }
}

type Ready = ReadonlyMap<Lane, ReadonlyMap<number, Slot>>

/** @param take - gets the slots that all sites have passed, by their numbers */
export async function readAlong(lanes: readonly Lane[], take: (ready: Ready) => void | Promise<void>): Promise<void> {
  const slowest = (): Lane => lanes.reduce((a, b) => (b.next < a.next ? b : a))
  while (slowest().next < Infinity) {
    await slowest().advance()
    const { next } = slowest()
    const ready = new Map(
      lanes.map((lane) => {
        const slots = lane.waiting.splice(0, lane.waiting.findLastIndex(({ number }) => number < next) + 1)
        return [lane, new Map(slots.map((slot) => [slot.number, slot]))]
      }),
    )
    await take(ready)
  }
}

function addToPairs(pairs: readonly Pair[], ready: Ready): void {
  for (const pair of pairs) {
    const others = ready.get(pair.b)!
    for (const [number, slot] of ready.get(pair.a)!) if (others.has(number)) pair.add(slot, others.get(number)!)
  }
}

function rowOf({ site, statistics, sums }: Lane, both: Pair | undefined, hertz: number | null) {
  const pair = both?.result
  const boundMs = both === undefined || pair === undefined ? 0 : both.a.errorMs + both.b.errorMs
  const clocksTooCoarse = areClocksTooCoarse(2 * Math.PI * (site.rhythmHz ?? 0), boundMs)
  const hasLag = pair !== undefined && hertz !== null && hertz > 0 && hasSteadyAngle(pair) && !clocksTooCoarse
  return {
    name: site.name,
    peerId: site.peerId,
    ...statistics.result,
    amplitude: site.rhythmHz === null || site.phases || sums.slots === 0 ? null : sums.amplitude / sums.slots,
    inStep: pair?.inStep ?? null,
    falseAlarm: pair?.falseAlarm ?? null,
    lag: hasLag
      ? {
          degrees: (pair.behind * 180) / Math.PI,
          ms: (500 * pair.behind) / (Math.PI * hertz),
          errorDegrees: 0.36 * hertz * boundMs,
        }
      : null,
    clocksTooCoarse,
  }
}

/** Compares the sites if each has one series. Otherwise each series gets only its own statistics. */
export async function compareSeries(lines: readonly (PastSite & { series: string })[]): Promise<PastComparison> {
  const isOneEach = new Set(lines.map(({ peerId }) => peerId)).size === lines.length
  const results: PastComparison[] = []
  for (const some of isOneEach ? [lines] : lines.map((line) => [line])) results.push(await comparePast(some))
  const all = results.flatMap(({ sites }) => sites)
  return {
    ...results[0]!,
    sites: all.map((site, at) => (lines[at]!.series ? { ...site, series: lines[at]!.series } : site)),
  }
}
