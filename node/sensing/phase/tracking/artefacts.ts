import { isMeasured, type Track } from '../../../../protocols/signals/tracks.ts'
import { inner } from '../complex.ts'
import { DEGREE, median, toTurns, wrap } from './turns.ts'

/** A slot is compared with so many before it. A lasting change is therefore usual after half as many. */
const USUAL_SLOTS = 31
const MIN_SLOTS = 8
/** A value stands out if it is this many times the usual deviation from the median, which is about 3.4 σ. */
const DEVIATIONS = 5
/** It must also be this far from the median: in the logarithm of a ratio, or in turns for the phase. */
const LEAST = { amplitude: Math.log(1.4), variance: Math.log(2), pace: Math.log(1.2), phase: 25 * DEGREE }

type Trait = keyof typeof LEAST

/** Finds the slots in which a slow wave is unlike itself, as when a patient moves. It sees nothing of other sites. */
export class ArtefactFinder {
  readonly #cycles: number
  readonly #seen: Record<Trait, number[]> = { amplitude: [], variance: [], pace: [], phase: [] }
  #last: { number: number; track: Track } | undefined

  /** @param cycles - the turns of a slot at the nominal frequency */
  constructor(cycles: number) {
    this.#cycles = cycles
  }

  /** Takes each slot in turn. @returns whether a measured slot stands out */
  judge(number: number, track: Track, amplitude: number, variance: number): boolean {
    const last = this.#last?.number === number - 1 ? this.#last.track : undefined
    if (!isMeasured(track)) return false
    this.#last = { number, track }
    const turns = this.#cycles + track.offset
    return [
      this.#standsOut('amplitude', Math.log(amplitude)),
      this.#standsOut('variance', Math.log(variance)),
      this.#standsOut('pace', Math.log(turns)),
      this.#standsOut('phase', last === undefined ? NaN : wrap(toTurns(inner(last, track)) - turns)),
    ].includes(true)
  }

  #standsOut(trait: Trait, value: number): boolean {
    if (!Number.isFinite(value)) return false
    const seen = this.#seen[trait]
    const usual = median(seen)
    const limit = Math.max(LEAST[trait], DEVIATIONS * median(seen.map((one) => Math.abs(one - usual))))
    if (seen.push(value) > USUAL_SLOTS) seen.shift()
    return seen.length > MIN_SLOTS && Math.abs(value - usual) > limit
  }
}
