/** Adds what the pages and their workers use, and the oldest supported browsers lack. It must load before all else. */

function supply(owner: object, members: object): void {
  for (const name of Reflect.ownKeys(members))
    if (!(name in owner))
      Object.defineProperty(owner, name, { value: Reflect.get(members, name), writable: true, configurable: true })
}

type Items = IterableIterator<unknown>
type Each<T = unknown> = (item: unknown, index: number) => T

const iterators: object = Object.getPrototypeOf(Object.getPrototypeOf([].keys()))
supply(iterators, {
  *flatMap(this: Items, each: Each<Iterable<unknown>>) {
    let index = 0
    for (const item of this) yield* each(item, index++)
  },
  map(this: IteratorObject<unknown>, each: Each) {
    return this.flatMap((item, index) => [each(item, index)])
  },
  filter(this: IteratorObject<unknown>, each: Each) {
    return this.flatMap((item, index) => (each(item, index) ? [item] : []))
  },
  drop(this: IteratorObject<unknown>, count: number) {
    return this.filter((_, index) => index >= count)
  },
  *take(this: Items, count: number) {
    if (count < 1) return
    for (const item of this) {
      yield item
      if (--count < 1) return
    }
  },
  find(this: IteratorObject<unknown>, each: Each) {
    let index = 0
    for (const item of this) if (each(item, index++)) return item
    return undefined
  },
  some(this: IteratorObject<unknown>, each: Each) {
    return this.map(each).find(Boolean) !== undefined
  },
  every(this: IteratorObject<unknown>, each: Each) {
    return !this.some((item, index) => !each(item, index))
  },
  forEach(this: IteratorObject<unknown>, each: Each) {
    this.some((item, index) => void each(item, index))
  },
  reduce(this: Items, ...details: [never]) {
    return [...this].reduce(...details)
  },
  toArray(this: Items) {
    return [...this]
  },
})

supply(Promise, {
  withResolvers() {
    const settlers = {}
    const promise = new Promise((resolve, reject) => Object.assign(settlers, { resolve, reject }))
    return { promise, ...settlers }
  },
})

supply(Map, {
  groupBy(items: Items, keyOf: Each) {
    const groups = new Map<unknown, unknown[]>()
    for (const [index, item] of [...items].entries()) {
      const key = keyOf(item, index)
      if (groups.get(key)?.push(item) === undefined) groups.set(key, [item])
    }
    return groups
  },
})
supply(Object, { groupBy: (items: Items, keyOf: Each) => Object.fromEntries(Map.groupBy(items, keyOf)) })

supply(Set.prototype, {
  difference(this: Set<unknown>, other: Set<unknown>) {
    return new Set([...this].filter((item) => !other.has(item)))
  },
})

supply(URL, {
  parse(address: string, base?: string) {
    try {
      return new URL(address, base)
    } catch {
      return null
    }
  },
  canParse: (address: string, base?: string) => URL.parse(address, base) !== null,
})

supply(AbortSignal, {
  any(signals: AbortSignal[]) {
    const all = new AbortController()
    // A listener stays until one of the signals ends.
    for (const one of signals) {
      if (one.aborted) all.abort(one.reason)
      one.addEventListener('abort', () => all.abort(one.reason), { signal: all.signal })
    }
    return all.signal
  },
})

supply(ReadableStream.prototype, {
  async *[Symbol.asyncIterator](this: ReadableStream) {
    const reader = this.getReader()
    try {
      for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value
    } finally {
      await reader.cancel().catch(() => undefined)
    }
  },
})
