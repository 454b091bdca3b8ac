import { backoffMs } from '../../../protocols/shared/backoff.ts'

const MAX_RETRY_MS = 10_000

/** Runs a step when it is woken, and again after a pause while the step asks for that. It has no timer otherwise. */
export class Loop {
  readonly #stopped = new AbortController()
  readonly #step: (signal: AbortSignal) => Promise<boolean>
  readonly #pauseMs: number
  readonly #onError: (error: unknown) => void
  #running: Promise<void> | undefined
  #timer: NodeJS.Timeout | undefined
  #isWoken = false
  #failures = 0

  constructor(step: (signal: AbortSignal) => Promise<boolean>, pauseMs: number, onError: (error: unknown) => void) {
    this.#step = step
    this.#pauseMs = pauseMs
    this.#onError = onError
  }

  readonly wake = (): void => {
    if (this.#running === undefined) this.#after(0)
    else this.#isWoken = true
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    clearTimeout(this.#timer)
    await this.#running
  }

  #after(ms: number): void {
    clearTimeout(this.#timer)
    if (!this.#stopped.signal.aborted) this.#timer = setTimeout(() => (this.#running = this.#run()), ms)
  }

  async #run(): Promise<void> {
    this.#isWoken = false
    let pauseMs: number | undefined
    try {
      pauseMs = (await this.#step(this.#stopped.signal)) ? this.#pauseMs : undefined
      this.#failures = 0
      if (this.#isWoken) pauseMs = 0
    } catch (error) {
      if (!this.#stopped.signal.aborted) this.#onError(error)
      pauseMs = backoffMs(this.#failures++, this.#pauseMs, MAX_RETRY_MS)
    }
    this.#running = undefined
    if (pauseMs !== undefined) this.#after(pauseMs)
  }
}
