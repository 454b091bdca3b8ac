import { isMeasured } from '../../../../protocols/signals/tracks.ts'
import { type Reading, isSlow, Tracker, countTurns, isDoubtful, TURN, type TrackedSlot } from '../../phase/index.ts'

/** A slot of a fast rhythm has so many cycles, which is half a second of mains. */
const FAST_CYCLES = 25
/** The extremes are means over so many slots, unless each cycle was followed. */
const ROUGH_SLOTS = 8
/** Noise looks like a rhythm now and then, so a frequency needs this share of the slots that have a signal. */
const MIN_KNOWN = 0.4
/** Samples are averaged down to this many in each cycle. */
const PER_CYCLE = 32

/** The frequency of a recording, in the times in which it could be followed. */
export interface RecordedFrequency {
  readonly hz: number
  readonly lowestHz: number
  readonly highestHz: number
  /** The share of the recording that these values describe. */
  readonly knownShare: number
}

/** Follows the frequency of a recording as a site follows that of its sensor. */
export class FrequencyMeter {
  readonly #tracker: Tracker
  readonly #slotS: number
  readonly #cycles: number
  readonly #binS: number
  readonly #bin = { endS: -Infinity, count: 0, time: 0, value: 0 }
  readonly #sums = { slots: 0, heard: 0, known: 0, turns: 0, lowestHz: Infinity, highestHz: -Infinity }
  #originS: number | undefined
  #last: TrackedSlot | undefined
  /** The turns of the last slots, as far as they follow each other. */
  #run: number[] = []

  constructor(omega: number, arePhases: boolean) {
    this.#cycles = isSlow(omega) ? 1 : FAST_CYCLES
    this.#slotS = (TURN * this.#cycles) / omega
    this.#binS = arePhases ? 0 : TURN / omega / PER_CYCLE
    this.#tracker = new Tracker({ omega, slotUs: 1e6 * this.#slotS }, { arePhases, onSlot: (slot) => this.#take(slot) })
  }

  add(readings: readonly Reading[]): void {
    const bin = this.#bin
    for (const { time, value, valid } of readings) {
      if (!valid) continue
      const sinceS = time - (this.#originS ??= time)
      if (sinceS >= bin.endS) {
        if (bin.count > 0) this.#tracker.add(bin.time / bin.count, bin.value / bin.count)
        bin.count = bin.time = bin.value = 0
        bin.endS = sinceS + this.#binS
      }
      bin.count += 1
      bin.time += sinceS
      bin.value += value
    }
  }

  /** @returns null if no rhythm near the given one could be followed */
  get result(): RecordedFrequency | null {
    const { slots, heard, known, turns, lowestHz, highestHz } = this.#sums
    if (known === 0 || known < MIN_KNOWN * heard) return null
    const hz = turns / known / this.#slotS
    return { hz, lowestHz: Math.min(hz, lowestHz), highestHz: Math.max(hz, highestHz), knownShare: known / slots }
  }

  #take(slot: TrackedSlot): void {
    const [sums, last, { state, offset }] = [this.#sums, this.#last, slot.track!]
    this.#last = isMeasured(slot.track) && !isDoubtful(slot) ? slot : undefined
    if (sums.slots === 0 && state === 'sparse') return
    sums.slots += 1
    sums.heard += Number(state !== 'no-signal')
    const follows = this.#last !== undefined && last?.number === slot.number - 1
    const turns = state === 'exact' ? this.#cycles + offset : follows ? countTurns(last, slot, this.#cycles) : NaN
    if (Number.isNaN(turns)) return void (this.#run = [])
    this.#run.push(turns)
    const span = state === 'exact' ? 1 : ROUGH_SLOTS
    if (this.#run.length < span) return
    // The slots of a run count once it is long enough to be no chance.
    for (const one of this.#run.slice(this.#run.length === span ? 0 : -1))
      [sums.known, sums.turns] = [sums.known + 1, sums.turns + one]
    this.#run = this.#run.slice(-ROUGH_SLOTS)
    const hz = this.#run.slice(-span).reduce((sum, one) => sum + one) / span / this.#slotS
    sums.lowestHz = Math.min(sums.lowestHz, hz)
    sums.highestHz = Math.max(sums.highestHz, hz)
  }
}
