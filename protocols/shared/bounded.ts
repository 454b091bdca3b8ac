/** A map that forgets its oldest entry when it has more than `max`. Reading an entry does not renew it. */
export class BoundedMap<Key, Value> extends Map<Key, Value> {
  readonly #max: number

  constructor(max: number) {
    super()
    this.#max = max
  }

  override set(key: Key, value: Value): this {
    if (super.set(key, value).size > this.#max) this.delete(this.keys().next().value!)
    return this
  }

  /** Like `set`, but an entry that exists becomes the newest. */
  renew(key: Key, value: Value): this {
    this.delete(key)
    return this.set(key, value)
  }
}
