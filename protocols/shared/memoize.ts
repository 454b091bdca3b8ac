/** Caches at most `max` results of a pure function, and evicts the oldest. Exceptions are not cached. */
export function memoize<Value extends {}>(max: number, compute: (key: string) => Value): (key: string) => Value {
  const values = new Map<string, Value>()
  return (key) => {
    const known = values.get(key)
    if (known !== undefined) return known
    const value = compute(key)
    if (values.size >= max) values.delete(values.keys().next().value!)
    values.set(key, value)
    return value
  }
}
