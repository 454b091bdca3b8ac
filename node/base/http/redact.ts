const SECRET = /(^|_)(key|token|secret|password|ticket)$/
/** The address of an outside service may hold a password, or a key in its path. */
const SERVICE = /^(gateways|routers)$|_url$/

/** Returns a copy that hides every string whose key looks like the name of a secret, and all but the host of a service. */
export function redact(value: unknown): unknown {
  return redactUnder('', value)
}

function redactUnder(name: string, value: unknown): unknown {
  if (Array.isArray(value)) return value.map((one) => redactUnder(name, one))
  if (value !== null && typeof value === 'object')
    return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, redactUnder(key, inner)]))
  if (typeof value !== 'string') return value
  if (SECRET.test(name)) return '(hidden)'
  return mayHoldSecret(name, value) ? `${new URL(value).origin}/(hidden)` : value
}

/** Whether the value of a key is the address of a service, and has more than its host. */
export function mayHoldSecret(name: string, value: string): boolean {
  const url = SERVICE.test(name) ? URL.parse(value) : null
  return url !== null && url.href !== `${url.origin}/`
}
