interface Listeners {
  all: Set<() => void>
  tell(): void
}

const bySignal = new WeakMap<AbortSignal, Listeners>()

/**
 * Listens to a signal that thousands of connections share, such as the end of their token. Node searches a list whenever
 * a listener is added or removed, so one message to all of them would take quadratic time.
 *
 * @param listener - must not throw; it is not called if the signal has already aborted
 * @returns a function that removes the listener
 */
export function onSharedAbort(signal: AbortSignal, listener: () => void): () => void {
  let listeners = bySignal.get(signal)
  if (listeners === undefined) {
    const all = new Set<() => void>()
    listeners = { all, tell: () => [...all].forEach((one) => all.has(one) && one()) }
    bySignal.set(signal, listeners)
  }
  const { all, tell } = listeners
  if (all.size === 0) signal.addEventListener('abort', tell)
  all.add(listener)
  return () => {
    // Node keeps a signal of `AbortSignal.any` alive for as long as it has a listener.
    if (all.delete(listener) && all.size === 0) signal.removeEventListener('abort', tell)
  }
}
