import { BoundedMap } from './bounded.ts'

/** Caches at most `max` results of a pure function, and evicts the oldest. Exceptions are not cached. */
export function memoize<Value extends {}>(max: number, compute: (key: string) => Value): (key: string) => Value {
  const values = new BoundedMap<string, Value>(max)
  return (key) => {
    const known = values.get(key)
    if (known !== undefined) return known
    const value = compute(key)
    values.set(key, value)
    return value
  }
}
