const GATHERED_BYTES = 262_144
/** No chunk waits longer than this for others. */
const GATHER_MS = 50

/**
 * Joins small chunks, because sender and receiver pay for each. All bytes that precede a failure are passed on before it.
 * The source must not use its buffers again.
 */
export async function* gatherChunks(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const source = chunks[Symbol.asyncIterator]()
  const held: Uint8Array[] = []
  let [bytes, isFilling, isEnded] = [0, false, false]
  let failure: { error: unknown } | undefined
  let due = Promise.withResolvers<void>()
  let timer: NodeJS.Timeout | undefined
  async function fill(): Promise<void> {
    isFilling = true
    try {
      while (bytes < GATHERED_BYTES && !isEnded) {
        const next = await source.next()
        if (next.done === true) isEnded = true
        else {
          bytes += next.value.length
          if (held.push(next.value) === 1) timer = setTimeout(due.resolve, GATHER_MS)
        }
      }
    } catch (error) {
      failure = { error }
      isEnded = true
    }
    isFilling = false
    due.resolve()
  }
  try {
    while (!isEnded || held.length > 0) {
      if (!isFilling) void fill()
      await due.promise
      clearTimeout(timer)
      due = Promise.withResolvers()
      bytes = 0
      const small = held.splice(0)
      // Only the last chunk can be large, and it is not copied.
      const large = (small.at(-1)?.length ?? 0) >= GATHERED_BYTES ? small.pop() : undefined
      if (small.length > 0) yield Buffer.concat(small)
      if (large !== undefined) yield large
    }
    if (failure !== undefined) throw failure.error
  } finally {
    isEnded = true
    clearTimeout(timer)
    const closed = source.return?.()
    // A source that is waiting for input can close only after that.
    await (isFilling ? void closed?.catch(() => undefined) : closed)
  }
}
