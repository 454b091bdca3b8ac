/** Proxies and browsers close a stream that stays silent. nginx does so after a minute. */
const KEEP_ALIVE_MS = 15_000

/** @returns what the promise resolves to, or undefined when it is time to send a keep-alive */
export async function unlessSilent<T>(promise: Promise<T>): Promise<T | undefined> {
  const { promise: silence, resolve } = Promise.withResolvers<undefined>()
  const timer = setTimeout(resolve, KEEP_ALIVE_MS, undefined)
  try {
    return await Promise.race([promise, silence])
  } finally {
    clearTimeout(timer)
  }
}

/** Yields the items of a source, and undefined whenever a keep-alive is due. */
export async function* withKeepAlives<T>(source: AsyncIterable<T>): AsyncIterable<T | undefined> {
  const iterator = source[Symbol.asyncIterator]()
  let next = iterator.next()
  try {
    for (;;) {
      const step = await unlessSilent(next)
      if (step?.done === true) return
      yield step?.value
      if (step !== undefined) next = iterator.next()
    }
  } finally {
    // The reader has gone, so a failure of the pending read cannot be reported.
    next.catch(() => undefined)
    await iterator.return?.()
  }
}
