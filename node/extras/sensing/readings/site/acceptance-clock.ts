/** The monotonic clock is taken to be fast or slow by at most this share. */
const DRIFT = 2e-4
/** A smaller change between the machine's two clocks is noise. */
const STEP_MS = 50

/** When a site accepted some readings. */
export interface Acceptance {
  /** It was at least this late in the cell. This is 0 if the cell had not answered since the start. */
  readonly provenMs: number
  /** The time since the start, with all that may have been a suspend. It means nothing after a restart. */
  readonly runMs: number
}

/** Dates readings by the time that has passed since or until an answer of the cell. A wrong date never makes them later. */
export class AcceptanceClock {
  readonly system: () => number
  readonly #monotonic: () => number
  #heard: { cellMs: number; monotonicMs: number; runMs: number } | undefined
  #offsetMs = Infinity
  #sleptMs = 0

  constructor(system: () => number, monotonic = (): number => performance.now()) {
    this.system = system
    this.#monotonic = monotonic
  }

  read(): Acceptance {
    const [nowMs, heard] = [this.#monotonic(), this.#heard]
    const offsetMs = this.system() - nowMs
    if (Math.abs(offsetMs - this.#offsetMs) > STEP_MS) {
      this.#sleptMs += Math.max(0, offsetMs - this.#offsetMs)
      this.#offsetMs = offsetMs
    }
    const provenMs = heard === undefined ? 0 : heard.cellMs + (nowMs - heard.monotonicMs) * (1 - DRIFT)
    return { provenMs: Math.floor(provenMs), runMs: Math.floor(nowMs + this.#sleptMs) }
  }

  hear(cellMs: number): void {
    this.#heard = { cellMs, monotonicMs: this.#monotonic(), runMs: this.read().runMs }
  }

  /** @returns the earliest time that the cell can have had at a moment of this run */
  countBack(runMs: number): number {
    const heard = this.#heard
    return heard === undefined ? 0 : heard.cellMs - Math.max(0, heard.runMs - runMs) * (1 + DRIFT)
  }
}
