import { isMeasured, type Track } from '../../../../../protocols/signals/tracks.ts'
import {
  countTurns,
  findCommonDoubt,
  isSlow,
  type TrackedSlot,
  type UnknownReason,
} from '../../../../sensing/phase/index.ts'

/** The turns must be known for this share of the slots. A slow wave, such as the warmth of a day, often blurs for a while. */
const MIN_KNOWN = { fast: 0.9, slow: 0.5 }
const MAX_OUTSIDE = 0.05

/** The mean frequency of one site over a past span. It leaves out the times without readings or without a signal. */
export class PastFrequency {
  readonly #rhythmHz: number
  readonly #slotS: number
  readonly #states = new Map<Track['state'], number>()
  readonly #sums = { steps: 0, known: 0, turns: 0 }
  #last: TrackedSlot | undefined

  constructor(rhythmHz: number, slotS: number) {
    this.#rhythmHz = rhythmHz
    this.#slotS = slotS
  }

  add(slot: TrackedSlot): void {
    const [last, { state }] = [this.#last, slot.track!]
    this.#states.set(state, this.#count(state) + 1)
    this.#last = state === 'sparse' || state === 'no-signal' ? undefined : slot
    if (this.#last === undefined || last?.number !== slot.number - 1) return
    this.#sums.steps += 1
    if (!isMeasured(last.track) || !isMeasured(slot.track) || state === 'held') return
    const turns = countTurns(last, slot, this.#rhythmHz * this.#slotS)
    if (Number.isNaN(turns)) return
    this.#sums.known += 1
    this.#sums.turns += turns
  }

  get result(): { frequencyHz: number | null; frequencyUnknown?: UnknownReason } {
    const { steps, known, turns } = this.#sums
    const least = MIN_KNOWN[isSlow(2 * Math.PI * this.#rhythmHz) ? 'slow' : 'fast']
    if (known > 0 && known >= least * steps && this.#count('outside-band') <= MAX_OUTSIDE * steps)
      return { frequencyHz: turns / known / this.#slotS }
    return {
      frequencyHz: null,
      frequencyUnknown: findCommonDoubt((state) => this.#count(state)) ?? (steps > 0 ? 'unsteady' : 'sparse'),
    }
  }

  #count(state: Track['state']): number {
    return this.#states.get(state) ?? 0
  }
}
