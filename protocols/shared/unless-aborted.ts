/**
 * Waits for the work, or until the signal aborts.
 *
 * A loop that raced every turn against one shared abort promise would retain each turn's result. This function leaves
 * no listener on the signal. After an abort the work continues, and its result is ignored.
 *
 * @throws the signal's reason, or what the work failed with
 */
export async function unlessAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  const { promise, resolve, reject } = Promise.withResolvers<T>()
  const onAbort = (): void => reject(signal.reason)
  work.then(resolve, reject)
  signal.addEventListener('abort', onAbort, { once: true })
  if (signal.aborted) onAbort()
  try {
    return await promise
  } finally {
    signal.removeEventListener('abort', onAbort)
  }
}
