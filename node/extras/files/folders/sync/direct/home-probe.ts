import { anySignal } from '../../../../../../protocols/shared/any-signal.ts'
import { Semaphore } from '../../../../../../protocols/shared/semaphore.ts'
import { UNANSWERED } from '../causes.ts'
import { codeOf } from '../disk.ts'
import type { Version, VersionStore } from '../ports.ts'

/** A request to a home cell that is off can take half a minute to fail, and other devices must not wait for that. */
const PATIENCE_MS = 1500

/** A round throws this when it stops waiting for the head. The request goes on. */
export class Silence extends Error {}

interface Listener {
  onReturn(): void
  onFailure(error: unknown): void
}

/** Finds out, beside the rounds, whether a home cell is away, and when it answers again. */
export class HomeProbe {
  /** The home cell has failed to answer, or has not answered yet. */
  isAway = false
  readonly #store: VersionStore
  readonly #listener: Listener
  readonly #queue = new Semaphore(1)
  readonly #stop = new AbortController()
  #next: Promise<void> | undefined
  /** The last answer took long, so the rounds wait for the next one, however long that takes. */
  #isSlow = false

  constructor(store: VersionStore, listener: Listener) {
    this.#store = store
    this.#listener = listener
  }

  /** @throws {Silence} if the answer is late */
  async readHead(signal: AbortSignal): Promise<Version> {
    const asking = this.#ask(anySignal([signal, this.#stop.signal]))
    if (this.#isSlow) return asking
    const late = Promise.withResolvers<undefined>()
    const timer = setTimeout(() => late.resolve(undefined), PATIENCE_MS)
    const head = await Promise.race([asking, late.promise]).finally(() => clearTimeout(timer))
    if (head !== undefined) return head
    this.isAway = true
    void this.#queue.run(() => this.#follow(asking))
    throw new Silence()
  }

  /** A request that is under way may have begun before the return, so one more waits behind it. */
  probe(): Promise<void> {
    return (this.#next ??= this.#queue.run(async () => {
      await Promise.resolve()
      this.#next = undefined
      if (this.isAway) await this.#follow(this.#ask(this.#stop.signal))
    }))
  }

  /** Resolves when the requests that are under way have ended. */
  settled(): Promise<void> {
    return this.#queue.settled()
  }

  stop(): void {
    this.#stop.abort()
  }

  async #ask(signal: AbortSignal): Promise<Version> {
    const begunMs = performance.now()
    const head = await this.#store.head(signal)
    this.#isSlow = performance.now() - begunMs > PATIENCE_MS / 2
    return head
  }

  async #follow(asking: Promise<unknown>): Promise<void> {
    const error = await asking.then(
      () => undefined,
      (failure: unknown) => failure,
    )
    if (this.#stop.signal.aborted) return
    if (UNANSWERED.test(codeOf(error))) return this.#listener.onFailure(error)
    // A round meets any other error too, and reports it.
    this.#isSlow ||= error !== undefined
    this.isAway = false
    this.#listener.onReturn()
  }
}
