import { BoundedMap } from '../../../../../protocols/shared/bounded.ts'

const MAX_ENTRIES = 64

/** Keeps the latest objects that are costly to make, such as keys and formatters. */
export class Recent<Value> {
  readonly #values = new BoundedMap<string, Value>(MAX_ENTRIES)

  get(key: string, make: () => Value): Value {
    if (key.length > 16_384) return make()
    if (!this.#values.has(key)) this.#values.set(key, make())
    return this.#values.get(key)!
  }
}
