import { DEGREE, median, TURN, wrap } from './turns.ts'
import type { Block } from './types.ts'

export const DISTURBANCES = ['voltage', 'jump', 'frequency'] as const

export interface Disturbance {
  readonly kind: (typeof DISTURBANCES)[number]
  /** The mesh time at which the readings showed it, in Unix milliseconds. */
  readonly timeMs: number
  /** The share of the amplitude that is left, the jump in degrees, or the change of the frequency in Hz. */
  readonly size: number
}

/** The last steady slot. */
interface Expected {
  readonly untilS: number
  readonly hz: number
  readonly amplitude: number
  readonly noise: number
}

const BLOCKS = 11
const MIN_JUMP = 10 * DEGREE
const MIN_CHANGE_HZ = 0.1
/** A disturbance is announced again only after its kind has been absent for this long. */
const CALM_MS = { voltage: 1000, jump: 1000, frequency: 3000 }

/** Compares the last ten cycles with the last steady slot, and announces a disturbance at once. It never decides a lock. */
export class QuickEmissary {
  last: Disturbance | undefined
  /** How far the times of the readings may move their frequency. */
  doubtHz = 0
  readonly #announce: (disturbance: Disturbance) => void
  readonly #blocks: Block[] = []
  readonly #seenAtMs = { voltage: -Infinity, jump: -Infinity, frequency: -Infinity }
  #expected: Expected | undefined
  #stepS = -Infinity

  constructor(announce: (disturbance: Disturbance) => void) {
    this.#announce = announce
  }

  /** |T| of the last blocks against the last steady slot, or null without such a slot. */
  get value(): number | null {
    if (this.#expected === undefined || this.#blocks.length === 0) return null
    const { hz, amplitude } = this.#expected
    let [re, im] = [0, 0]
    for (const block of this.#blocks) {
      const angle = TURN * (block.turns - hz * (block.timeS - this.#blocks[0]!.timeS))
      re += block.amplitude * Math.cos(angle)
      im += block.amplitude * Math.sin(angle)
    }
    return Math.min(1, Math.hypot(re, im) / amplitude / this.#blocks.length)
  }

  expect(expected: Expected): void {
    this.#expected = expected
  }

  /** The node itself has corrected the times of the readings at this time, which moves their phase. */
  excuseStep(timeS: number): void {
    this.#stepS = Math.max(timeS, this.#blocks.at(-1)?.timeS ?? 0)
  }

  take(block: Block): void {
    const isSetBack = block.timeS < (this.#blocks.at(-1)?.timeS ?? 0)
    if (isSetBack) this.#stepS = block.timeS
    if (isSetBack || block.timeS > (this.#expected?.untilS ?? 0)) this.#expected = undefined
    if (this.#blocks.push(block) > BLOCKS) this.#blocks.shift()
    if (this.#expected === undefined || this.#blocks.length < BLOCKS || isCalm(this.#blocks, this.#expected)) return
    const found = findDisturbance(this.#blocks, this.#expected)
    if (!found || (found.kind === 'frequency' && Math.abs(found.size) < MIN_CHANGE_HZ + 2 * this.doubtHz)) return
    if (found.kind !== 'voltage' && this.#stepS >= this.#blocks[0]!.timeS) return
    const timeMs = Math.round(1000 * block.timeS)
    const isNew = Math.abs(timeMs - this.#seenAtMs[found.kind]) > CALM_MS[found.kind]
    this.#seenAtMs[found.kind] = timeMs
    if (isNew) this.#announce((this.last = { ...found, timeMs }))
  }
}

/** Spares nearly all blocks the search, which can find nothing while each step is close to the expected one. */
function isCalm(blocks: readonly Block[], { hz, amplitude }: Expected): boolean {
  for (let k = 1; k < BLOCKS; k++) {
    const spanS = blocks[k]!.timeS - blocks[k - 1]!.timeS
    const gain = Math.abs(wrap(blocks[k]!.turns - blocks[k - 1]!.turns - hz * spanS))
    if (gain > MIN_CHANGE_HZ * spanS || gain > MIN_JUMP / BLOCKS) return false
  }
  return blocks[BLOCKS - 1]!.amplitude >= amplitude / 2
}

function findDisturbance(blocks: readonly Block[], expected: Expected): Omit<Disturbance, 'timeMs'> | undefined {
  const { hz, amplitude, noise } = expected
  const isWeak = (k: number): boolean => blocks[k]!.amplitude < amplitude / 2
  if (isWeak(8) && isWeak(9) && isWeak(10)) return { kind: 'voltage', size: blocks[10]!.amplitude / amplitude }
  // A large jump weakens the blocks in the middle, which hold it.
  if (blocks.some((_, k) => (k < 4 || k > 6) && isWeak(k))) return undefined
  const span = (from: number, to: number): number => blocks[to]!.timeS - blocks[from]!.timeS
  const gain = (from: number, to: number): number => wrap(blocks[to]!.turns - blocks[from]!.turns - hz * span(from, to))
  const [before, after] = [gain(0, 3) / span(0, 3), gain(7, 10) / span(7, 10)]
  const jump = wrap(gain(3, 7) - ((before + after) / 2) * span(3, 7))
  const leastJump = Math.max(MIN_JUMP, 2 * Math.abs(after - before) * span(3, 7), 15 * noise)
  if (Math.abs(jump) > leastJump && span(3, 7) < 4 * span(0, 3)) return { kind: 'jump', size: jump / DEGREE }
  const leastHz = MIN_CHANGE_HZ + (12 * noise) / span(0, 10)
  if (Math.abs(after) <= leastHz) return undefined
  const change = median(blocks.slice(2).map((_, k) => gain(k + 1, k + 2) / span(k + 1, k + 2)))
  return Math.abs(change) > leastHz ? { kind: 'frequency', size: change } : undefined
}
