import { Pause } from '../../../protocols/shared/pause.ts'
import type { StateStore } from './state-store.ts'

/** Changes within this time are written together, because a write for each turn costs too much CPU. */
const PACE_MS = 250
/** Above this many unwritten keys, the state machine waits for the disk (backpressure). */
const MAX_WAITING = 16_384

export type Changes = ReadonlyMap<string, Uint8Array | null>

/**
 * Writes the state lazily. This is safe because an entry is durable in the log before it is applied, so unwritten
 * changes are applied again after a crash.
 */
export class WriteBehind {
  readonly #store: StateStore
  #applied: number | undefined
  #waiting = new Map<string, Uint8Array | null>()
  #writing: Promise<void> | undefined
  #pushed = 0
  /** The callers that wait in `settled`. While there are any, writes are not delayed. */
  #settling: { readonly upTo: number; readonly resolve: () => void }[] = []
  readonly #pause = new Pause()
  #failure: { cause: unknown } | undefined

  constructor(store: StateStore) {
    this.#store = store
  }

  /** Whether nothing has been written or queued yet. */
  get isEmpty(): boolean {
    return this.#store.applied === 0 && this.#applied === undefined && this.#writing === undefined
  }

  /** @throws the error of an earlier failed write */
  async push(applied: number, changes: Iterable<readonly [string, Uint8Array | null]>): Promise<void> {
    this.#rethrow()
    this.#applied = applied
    this.#pushed += 1
    for (const [key, value] of changes) this.#waiting.set(key, value)
    this.#writing ??= this.#run()
    if (this.#waiting.size > MAX_WAITING) await this.settled()
  }

  /**
   * Resolves when the store has everything that was pushed before the call.
   *
   * @throws the error of a failed write
   */
  async settled(): Promise<void> {
    if (this.#writing !== undefined) {
      const { promise, resolve } = Promise.withResolvers<void>()
      this.#settling.push({ upTo: this.#pushed, resolve })
      this.#pause.end()
      await promise
    }
    this.#rethrow()
  }

  async #run(): Promise<void> {
    try {
      while (this.#applied !== undefined) {
        if (this.#settling.length === 0) await this.#pause.for(PACE_MS)
        const [applied, waiting, pushed] = [this.#applied, this.#waiting, this.#pushed]
        this.#applied = undefined
        this.#waiting = new Map()
        await this.#store.apply({ applied, changes: valuesOf(waiting) })
        this.#release(pushed)
      }
    } catch (cause) {
      this.#failure = { cause }
      this.#release(Infinity)
    } finally {
      this.#writing = undefined
    }
  }

  #release(written: number): void {
    for (const { upTo, resolve } of this.#settling) if (upTo <= written) resolve()
    this.#settling = this.#settling.filter(({ upTo }) => upTo > written)
  }

  #rethrow(): void {
    if (this.#failure !== undefined) throw this.#failure.cause
  }
}

function* valuesOf(changes: Changes): Generator<readonly [string, Uint8Array | undefined]> {
  for (const [key, value] of changes) yield [key, value ?? undefined]
}
