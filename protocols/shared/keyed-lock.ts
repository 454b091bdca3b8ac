import { LinkedAbort } from './linked-abort.ts'
import { unlessAborted } from './unless-aborted.ts'

interface Queue {
  last: Promise<unknown>
  controllers: Set<AbortController>
}

/** Runs the tasks of each key one at a time, in the order of their arrival. */
export class KeyedLock {
  readonly #queues = new Map<string, Queue>()

  /**
   * The task gets a signal that is aborted by `signal`, by `end` or by `takeOver`.
   *
   * @param keys - distinct keys; the task starts when all earlier tasks of these keys have ended
   */
  async run<T>(
    keys: string | readonly string[],
    signal: AbortSignal | undefined,
    task: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const all = typeof keys === 'string' ? [keys] : keys
    const own = new LinkedAbort(signal)
    const over = Promise.withResolvers<void>()
    const before = Promise.all(all.flatMap((key) => this.#queues.get(key)?.last ?? []))
    const last = before.then(() => over.promise)
    for (const key of all)
      this.#queues.set(key, { last, controllers: (this.#queues.get(key)?.controllers ?? new Set()).add(own) })
    try {
      await unlessAborted(before, own.signal)
      return await task(own.signal)
    } finally {
      own.unlink()
      over.resolve()
      for (const key of all) {
        const controllers = this.#queues.get(key)?.controllers
        if (controllers?.delete(own) && controllers.size === 0) this.#queues.delete(key)
      }
    }
  }

  isBusy(key: string): boolean {
    return this.#queues.has(key)
  }

  /** Aborts all that runs or waits for the key, then runs the task. */
  async takeOver<T>(key: string, reason: Error, task: () => Promise<T>): Promise<T> {
    for (const controller of this.#queues.get(key)?.controllers ?? []) controller.abort(reason)
    return this.run(key, undefined, task)
  }

  /** Aborts everything, and resolves when nothing runs. */
  async end(reason: Error): Promise<void> {
    const queues = [...this.#queues.values()]
    for (const { controllers } of queues) for (const controller of controllers) controller.abort(reason)
    await Promise.all(queues.map(({ last }) => last))
  }

  /** Resolves when no task runs or waits. */
  async idle(): Promise<void> {
    while (this.#queues.size > 0) await Promise.all(this.#queues.values().map(({ last }) => last))
  }
}
