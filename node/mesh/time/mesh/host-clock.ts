import { clamp } from './line.ts'

/**
 * The machine's clock with fractions of a millisecond. The system gives only whole milliseconds, so this class keeps the
 * clock's offset from the monotonic clock, and moves it whenever a reading contradicts it.
 */
export class HostClock {
  readonly #system: () => number
  #offsetMs = performance.timeOrigin

  constructor(system: () => number) {
    this.#system = system
  }

  /** The machine's time minus the monotonic time. It changes when the clock is set, and during a suspend. */
  offsetMs(): number {
    const [before, whole, after] = [performance.now(), this.#system(), performance.now()]
    return (this.#offsetMs = clamp(this.#offsetMs, whole - after, whole + 1 - before))
  }
}
