import { setImmediate } from 'node:timers/promises'

const SLICE_MS = 5

/** Lets a long computation share the event loop: `if (slices.isDue()) await slices.rest()`. */
export class Slices {
  readonly #signal: AbortSignal | undefined
  #sinceMs = performance.now()

  constructor(signal?: AbortSignal) {
    this.#signal = signal
  }

  isDue(): boolean {
    return performance.now() - this.#sinceMs >= SLICE_MS
  }

  /** Lets other work run, and throws if the computation has been cancelled. */
  async rest(): Promise<void> {
    await setImmediate()
    this.#signal?.throwIfAborted()
    this.#sinceMs = performance.now()
  }
}
