type Fits = (weight: number, used: number) => boolean

/**
 * Limits how many tasks, or how many bytes, are in use at once. Callers wait in order, and leave the queue when their
 * signal aborts. A weight that could never fit is admitted when it is alone. `new Semaphore(1)` is a serial queue.
 */
export class Semaphore {
  readonly #fits: Fits
  readonly #waiting = new Set<{ weight: number; admit(): void }>()
  #used = 0

  /** @param limit - the total weight, or a test for a limit that varies */
  constructor(limit: number | Fits) {
    this.#fits = typeof limit === 'number' ? (weight, used) => used + weight <= limit : limit
  }

  get used(): number {
    return this.#used
  }

  get waiting(): number {
    return this.#waiting.size
  }

  /** The task never starts before this call has returned. */
  async run<T>(task: () => Promise<T>, signal?: AbortSignal, weight = 1): Promise<T> {
    await this.take(signal, weight)
    try {
      return await task()
    } finally {
      this.give(weight)
    }
  }

  /** Resolves when the tasks that a serial queue has now are over. */
  settled(): Promise<void> {
    return this.run(async () => {})
  }

  /** The caller must give the weight back, unless this throws the signal's reason. */
  async take(signal?: AbortSignal, weight = 1): Promise<void> {
    signal?.throwIfAborted()
    if (this.#waiting.size === 0 && this.#takeNow(weight)) return
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const waiter = { weight, admit: resolve }
    const leave = (): void => {
      if (this.#waiting.delete(waiter)) reject(signal!.reason)
      this.give(0)
    }
    this.#waiting.add(waiter)
    signal?.addEventListener('abort', leave)
    this.give(0)
    await promise.finally(() => signal?.removeEventListener('abort', leave))
  }

  /** Admits the waiters that now fit. A negative weight takes more without waiting. */
  give(weight = 1): void {
    this.#used -= weight
    for (const waiter of this.#waiting) {
      if (!this.#takeNow(waiter.weight)) return
      this.#waiting.delete(waiter)
      waiter.admit()
    }
  }

  #takeNow(weight: number): boolean {
    if (this.#used > 0 && !this.#fits(weight, this.#used)) return false
    this.#used += weight
    return true
  }
}

/** Holds a semaphore for each key that is in use, such as each peer. */
export class Semaphores {
  readonly #limit: number
  readonly #byKey = new Map<string, Semaphore>()

  constructor(limit: number) {
    this.#limit = limit
  }

  /** @returns the function that gives the weight back; call it once */
  async take(key: string, signal: AbortSignal, weight = 1): Promise<() => void> {
    signal.throwIfAborted()
    const semaphore = this.#byKey.get(key) ?? new Semaphore(this.#limit)
    this.#byKey.set(key, semaphore)
    await semaphore.take(signal, weight)
    return () => {
      semaphore.give(weight)
      if (semaphore.used === 0 && this.#byKey.get(key) === semaphore) this.#byKey.delete(key)
    }
  }
}
