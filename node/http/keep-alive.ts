/** Proxies and browsers give up on a stream that is silent for long: nginx does after a minute. */
const KEEP_ALIVE_MS = 15_000

/** @returns what the promise resolves to, or undefined when it is time to send a sign of life */
export async function unlessSilent<T>(promise: Promise<T>): Promise<T | undefined> {
  const { promise: silence, resolve } = Promise.withResolvers<undefined>()
  const timer = setTimeout(resolve, KEEP_ALIVE_MS, undefined)
  try {
    return await Promise.race([promise, silence])
  } finally {
    clearTimeout(timer)
  }
}

/** The items of a source, and undefined whenever it has been silent for long. */
export async function* withSignsOfLife<T>(source: AsyncIterable<T>): AsyncIterable<T | undefined> {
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
    // The reader has gone, so nobody is left to tell of a failure.
    next.catch(() => undefined)
    await iterator.return?.()
  }
}
