/** The DHT uses this to tell who sent a message. A browser only sends requests and receives none. */
export class AsyncLocalStorage<T> {
  run<R, A extends unknown[]>(_store: T, work: (...details: A) => R, ...details: A): R {
    return work(...details)
  }

  getStore(): T | undefined {
    return undefined
  }
}
