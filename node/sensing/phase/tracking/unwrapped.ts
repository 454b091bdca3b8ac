import { DEGREE, median, wrap } from './turns.ts'
import type { Block } from './types.ts'

/** The running median takes this many steps on each side. */
const REACH = 4
const MIN_JUMP = 0.25 * DEGREE
/** A step is a jump if it stands out by this many times the noise. */
const JUMP_NOISES = 6

/** The phase of some blocks as one curve. It has no feedback, so nothing can ring after an event. */
export class UnwrappedPhase {
  /** The usual time between two blocks. */
  readonly stepS: number
  /** The median second difference of the phase, in turns. */
  readonly noise: number
  readonly hasJump: boolean
  readonly #blocks: readonly Block[]
  readonly #turns: number[]
  /** The turns since the first block, without the jumps. */
  readonly #clean = [0]

  /** @param blocks - at least two */
  constructor(blocks: readonly Block[], nearHz: number) {
    const spans = blocks.slice(1).map(({ timeS }, k) => timeS - blocks[k]!.timeS)
    const measure = (hz: number): number[] =>
      spans.map((span, k) => hz + wrap(blocks[k + 1]!.turns - blocks[k]!.turns - hz * span) / span)
    const pace = median(measure(nearHz))
    const steps = measure(pace)
    this.stepS = median(spans)
    this.noise = this.stepS * median(steps.slice(1).map((hz, k) => Math.abs(hz - steps[k]!))) || 0
    const limit = Math.max(MIN_JUMP, JUMP_NOISES * this.noise)
    // A running median follows a step of the frequency, but not a step of the phase.
    const usual = (k: number): number => median(steps.slice(Math.max(0, k - REACH), k + REACH + 1))
    const isCalm = steps.every((hz, k) => Math.abs(hz - pace) * spans[k]! <= limit)
    const isOdd = steps.map((hz, k) => !isCalm && Math.abs(hz - usual(k)) * spans[k]! > limit)
    this.hasJump = isOdd.includes(true)
    this.#blocks = blocks
    this.#turns = [blocks[0]!.turns]
    for (const [k, span] of spans.entries()) {
      const isNearJump = this.hasJump && (isOdd[k - 1] || isOdd[k] || isOdd[k + 1])
      this.#turns.push(this.#turns[k]! + span * steps[k]!)
      this.#clean.push(this.#clean[k]! + span * (isNearJump ? usual(k) : steps[k]!))
    }
  }

  /** Returns the mean frequency between two times, without the jumps. */
  measureHz(fromS: number, toS: number): number {
    return (this.#interpolate(toS) - this.#interpolate(fromS)) / (toS - fromS)
  }

  /** Returns the mean phase under a triangle around a time, less the bend that a changing frequency gives it. */
  measureTurns(timeS: number, halfS: number, hz: number): number {
    let [sum, total] = [0, 0]
    const rate =
      (this.measureHz(timeS, timeS + 0.9 * halfS) - this.measureHz(timeS - 0.9 * halfS, timeS)) / (0.9 * halfS)
    for (const [k, block] of this.#blocks.entries()) {
      const sinceS = block.timeS - timeS
      const weight = 1 - Math.abs(sinceS) / halfS
      sum += weight * (this.#turns[k]! - (hz + (rate * sinceS) / 2) * sinceS)
      total += weight
    }
    return sum / total
  }

  #interpolate(timeS: number): number {
    const blocks = this.#blocks
    let [low, high] = [0, blocks.length - 1]
    while (high - low > 1) {
      const middle = (low + high) >> 1
      if (blocks[middle]!.timeS <= timeS) low = middle
      else high = middle
    }
    const part = (timeS - blocks[low]!.timeS) / (blocks[high]!.timeS - blocks[low]!.timeS)
    return this.#clean[low]! + part * (this.#clean[high]! - this.#clean[low]!)
  }
}
