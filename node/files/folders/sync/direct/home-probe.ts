import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import { UNANSWERED } from '../causes.ts'
import { codeOf } from '../disk.ts'
import type { VersionStore } from '../ports.ts'

/** Finds out, beside the rounds, when a home cell that is away answers again. */
export class HomeProbe {
  isAway = false
  readonly #store: VersionStore
  readonly #onReturn: () => void
  readonly #queue = new Semaphore(1)
  readonly #stop = new AbortController()
  #next: Promise<void> | undefined

  constructor(store: VersionStore, onReturn: () => void) {
    this.#store = store
    this.#onReturn = onReturn
  }

  /** A request that is under way may have begun before the return, so one more waits behind it. */
  probe(): Promise<void> {
    return (this.#next ??= this.#queue.run(async () => {
      await Promise.resolve()
      this.#next = undefined
      if (!this.isAway) return
      const { signal } = this.#stop
      // A round reports any other error.
      const code = await this.#store.head(signal).then(() => '', codeOf)
      if (signal.aborted || UNANSWERED.test(code)) return
      this.isAway = false
      this.#onReturn()
    }))
  }

  stop(): void {
    this.#stop.abort()
  }
}
