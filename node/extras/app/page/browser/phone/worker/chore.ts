import { backoffMs, jittered } from '../../../../../../../protocols/shared/backoff.ts'
import { Pause } from '../../../../../../../protocols/shared/pause.ts'

const IDLE_MS = 600_000

/** Work that runs when it is woken, and again after a failure. */
export class BackgroundTask {
  readonly #pause = new Pause()
  #isWoken = false

  wake(): void {
    this.#isWoken = true
    this.#pause.end()
  }

  /** Resolves when the signal has aborted and the work has ended. */
  async run(work: () => Promise<void>, signal: AbortSignal): Promise<void> {
    signal.addEventListener('abort', () => this.wake())
    for (let failures = 0; !signal.aborted;) {
      this.#isWoken = false
      failures = await work().then(
        () => 0,
        () => failures + 1,
      )
      if (!this.#isWoken) await this.#pause.for(failures === 0 ? IDLE_MS : jittered(backoffMs(failures, 250, 15_000)))
    }
  }
}
