/**
 * Yields `first`, and then what `convert` makes of each value of the source. A generator would do the same, but while it
 * waits it takes three times the memory, which counts where thousands of streams are open.
 */
export class Converted<From, To> implements AsyncIterableIterator<To> {
  readonly #source: AsyncIterator<From>
  readonly #convert: (value: From) => Iterable<To>
  #ready: Iterator<To> | undefined

  /** @param convert - must not throw, because the source would stay open */
  constructor(source: AsyncIterable<From>, convert: (value: From) => Iterable<To>, first?: Iterable<To>) {
    this.#source = source[Symbol.asyncIterator]()
    this.#convert = convert
    this.#ready = first?.[Symbol.iterator]()
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  /** The reader must await each step before the next. */
  next(): Promise<IteratorResult<To>> {
    const ready = this.#ready?.next()
    if (ready !== undefined && ready.done !== true) return Promise.resolve(ready)
    this.#ready = undefined
    return this.#source.next().then((step) => {
      if (step.done === true) return step
      this.#ready = this.#convert(step.value)[Symbol.iterator]()
      return this.next()
    })
  }

  async return(): Promise<IteratorResult<To>> {
    this.#ready = undefined
    await this.#source.return?.()
    return { done: true, value: undefined }
  }
}
