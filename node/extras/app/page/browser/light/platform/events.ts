type Listener = (...details: unknown[]) => void

/** The part of Node's EventEmitter that the network code uses. */
export class EventEmitter {
  readonly #listeners = new Map<string, Set<Listener>>()

  on(type: string, listener: Listener): this {
    this.#listeners.set(type, (this.#listeners.get(type) ?? new Set()).add(listener))
    return this
  }

  emit(type: string, ...details: unknown[]): boolean {
    const listeners = this.#listeners.get(type)
    listeners?.forEach((listener) => listener(...details))
    return listeners !== undefined
  }

  removeAllListeners(): this {
    this.#listeners.clear()
    return this
  }
}

export function once(target: EventTarget, type: string, { signal }: { signal: AbortSignal }): Promise<Event> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted()
    target.addEventListener(type, resolve, { once: true, signal })
    signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true })
  })
}

/** A browser has no limit on listeners. */
export function setMaxListeners(): void {}
