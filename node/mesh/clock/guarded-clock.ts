import type { WallClock } from '../../base/host/wall-clock.ts'

/** A clock that shows a time before this software existed was never set, so leaving that time is no jump. */
const EARLIEST_MS = Date.UTC(2026, 0, 1)

export interface GuardedClockInit {
  /** The machine's clock, Unix milliseconds. */
  system: () => number
  /** Milliseconds from any origin; it never jumps. */
  monotonic: () => number
  /** The latest time that an earlier run trusted. */
  trustedMs: number | undefined
  /** 0 trusts every jump. */
  maxJumpMs: number
}

/**
 * The machine's clock, unless it has jumped far ahead. After such a jump the time goes on from the last trusted one, so
 * that nothing expires early and no future time gets into the cell, the chain or the journal.
 */
export class GuardedClock implements WallClock {
  /** `kairos chaos skew` adds this to `system`. It never reaches `now`, so nothing is recorded or expires by it. */
  skewMs = 0
  readonly #init: GuardedClockInit
  /** The latest trusted time minus the monotonic time. It only grows, so a clock that was briefly behind can return. */
  #offsetMs: number

  constructor(init: GuardedClockInit) {
    this.#init = init
    this.#offsetMs = (init.trustedMs ?? init.system()) - init.monotonic()
  }

  readonly now = (): number => {
    const [system, monotonic] = [this.#init.system(), this.#init.monotonic()]
    const expected = this.#offsetMs + monotonic
    if (this.#isJump(system, expected)) return Math.floor(expected)
    if (system > expected) this.#offsetMs = system - monotonic
    return system
  }

  readonly system = (): number => this.#init.system() + this.skewMs

  get jumpMs(): number {
    const [system, expected] = [this.#init.system(), this.trustedMs]
    return this.#isJump(system, expected) ? system - expected : 0
  }

  /** The latest time that was trusted, for the next run. */
  get trustedMs(): number {
    this.now()
    return Math.floor(this.#offsetMs + this.#init.monotonic())
  }

  /** Takes the machine's clock as right, whichever way it has jumped. */
  trust(): void {
    this.#offsetMs = this.#init.system() - this.#init.monotonic()
  }

  #isJump(system: number, expected: number): boolean {
    const { maxJumpMs } = this.#init
    return maxJumpMs > 0 && expected >= EARLIEST_MS && system - expected > maxJumpMs
  }
}
