/** The model of something that expires. Between `isRunning` and `isOver`, either answer of the product is right. */
import type { World } from './world.ts'

export const DAY_MS = 86_400_000
/** The product rounds some times to seconds. */
const ROUNDING_MS = 2000

export class Period {
  readonly #world: World
  readonly #lengthMs: number
  readonly #earliestStartMs = Date.now()
  #latestStartMs = Infinity

  /** Make it before the command that begins the period. */
  constructor(world: World, lengthMs: number) {
    this.#world = world
    this.#lengthMs = lengthMs
  }

  get isRunning(): boolean {
    return Date.now() + this.#doubtMs < this.#earliestStartMs + this.#lengthMs
  }

  get isOver(): boolean {
    return Date.now() - this.#doubtMs > this.#latestStartMs + this.#lengthMs
  }

  /** The period has begun by now. One that ends in a deletion begins only when the node's clock is confirmed. */
  confirm(): void {
    this.#latestStartMs = Math.min(this.#latestStartMs, Date.now())
  }

  get #doubtMs(): number {
    return this.#world.clockLeapsMs + ROUNDING_MS
  }
}
