/** Keeps the results of a pure function, at most `max`: the oldest makes room. What throws is not kept. */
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
