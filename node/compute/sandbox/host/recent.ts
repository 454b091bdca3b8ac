const MAX_ENTRIES = 64

/** Keeps the latest objects that are costly to make, such as keys and formatters. */
export class Recent<Value> {
  readonly #values = new Map<string, Value>()

  get(key: string, make: () => Value): Value {
    if (key.length > 16_384) return make()
    if (!this.#values.has(key)) this.#values.set(key, make())
    if (this.#values.size > MAX_ENTRIES) this.#values.delete(this.#values.keys().next().value!)
    return this.#values.get(key)!
  }
}
