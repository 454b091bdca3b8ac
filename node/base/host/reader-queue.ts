/** A reader that is further behind than this is cut off. */
const MAX_BYTES = 4_194_304

/** Holds the items of one stream until its reader takes them, so that a slow reader never delays a writer. */
export class ReaderQueue<T> implements AsyncIterableIterator<T[]> {
  readonly #tooSlow: () => Error
  readonly #onEnd: () => void
  readonly #signal: AbortSignal
  #items: T[] = []
  #bytes = 0
  #isEnded = false
  #error: Error | undefined
  #wake: (() => void) | undefined

  /** @param onEnd - called once when the signal aborts, the reader leaves or it is cut off */
  constructor(signal: AbortSignal, tooSlow: () => Error, onEnd: () => void) {
    this.#signal = signal
    this.#tooSlow = tooSlow
    this.#onEnd = onEnd
    if (signal.aborted) queueMicrotask(this.#end)
    else signal.addEventListener('abort', this.#end)
  }

  push(item: T, bytes: number): void {
    if (this.#isEnded) return
    this.#items.push(item)
    this.#bytes += bytes
    if (this.#bytes > MAX_BYTES) {
      this.#error = this.#tooSlow()
      this.#end()
    }
    this.#wake?.()
    this.#wake = undefined
  }

  /** This is no generator, which would take more memory than the rest of a waiting queue. */
  [Symbol.asyncIterator](): this {
    return this
  }

  /** Returns everything that has arrived since the last step. The reader must await each step before the next. */
  next(): Promise<IteratorResult<T[], undefined>> {
    if (this.#error !== undefined) return Promise.reject(this.#error)
    if (this.#isEnded) return this.return()
    if (this.#items.length === 0) return new Promise<void>((resolve) => (this.#wake = resolve)).then(() => this.next())
    const value = this.#items
    this.#items = []
    this.#bytes = 0
    return Promise.resolve({ done: false, value })
  }

  async return(): Promise<IteratorResult<T[], undefined>> {
    this.#end()
    return { done: true, value: undefined }
  }

  readonly #end = (): void => {
    if (this.#isEnded) return
    this.#isEnded = true
    this.#items = []
    this.#signal.removeEventListener('abort', this.#end)
    this.#wake?.()
    this.#onEnd()
  }
}
