/**
 * Waits for the work, or until the signal aborts.
 *
 * A loop that raced every turn against one shared abort promise would retain each turn's result. This function leaves
 * no listener on the signal. After an abort the work continues, and its result is ignored.
 *
 * @throws the signal's reason, or what the work failed with
 */
export function unlessAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  // The client library uses this too, in runtimes that may lack `Promise.withResolvers`.
  let onAbort: () => void
  return new Promise<T>((resolve, reject) => {
    onAbort = () => reject(signal.reason)
    work.then(resolve, reject)
    signal.addEventListener('abort', onAbort, { once: true })
    if (signal.aborted) onAbort()
  }).finally(() => signal.removeEventListener('abort', onAbort))
}
