const SECRET = /(^|_)(key|token|secret|password|ticket)$/

/** Returns a copy that hides every string whose key looks like the name of a secret. */
export function redact(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(redact)
  if (value === null || typeof value !== 'object') return value
  return Object.fromEntries(
    Object.entries(value).map(([name, inner]) =>
      typeof inner === 'string' && SECRET.test(name) ? [name, '(hidden)'] : [name, redact(inner)],
    ),
  )
}
