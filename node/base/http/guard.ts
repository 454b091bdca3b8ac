import { CodedError } from '../../../protocols/shared/errors.ts'

const LOOPBACK_NAMES = ['localhost', '127.0.0.1', '[::1]']

/**
 * Refuses DNS rebinding, by which a page of another site reaches this port under its own name.
 *
 * @param localAddress - the address on which the connection arrived; it cannot be rebound, so it is always allowed
 * @throws {CodedError} E_HOST_REFUSED
 */
export function checkHost(host: string | undefined, allowed: readonly string[], localAddress = ''): void {
  const name = hostName(host)
  const known = [...LOOPBACK_NAMES, ...allowed, localAddress]
  if (name !== undefined && (known.includes(name) || known.map(normalized).includes(normalized(name)))) return
  throw new CodedError('E_HOST_REFUSED', `the Host header ${quoted(host)} is not an allowed name of this API`, {
    hint: 'add the name to api.allow_hosts',
  })
}

/**
 * Refuses cross-site request forgery: the origin must be this listener or have an allowed name.
 *
 * @throws {CodedError} E_ORIGIN_REFUSED
 */
export function checkOrigin(origin: string | undefined, host: string | undefined, allowed: readonly string[]): void {
  if (origin === undefined) return
  const from = originOf(origin)
  if (from !== undefined && (from.host === host || allowed.map(normalized).includes(normalized(from.hostname)))) return
  throw new CodedError('E_ORIGIN_REFUSED', `a page of ${quoted(origin)} may not call this API`, {
    hint: 'add the origin to api.cors_origins, or the host of a reverse proxy to api.allow_hosts',
  })
}

/** Returns the name in a Host header in lower case and without the port, or undefined if the header is malformed. */
function hostName(host: string | undefined): string | undefined {
  const [, name] = /^([a-z0-9.-]+|\[[0-9a-f:.]+\])(?::\d{1,5})?$/i.exec(host ?? '') ?? []
  return name?.toLowerCase()
}

function originOf(origin: string): URL | undefined {
  return /^https?:\/\/[^/]+$/.test(origin) && URL.canParse(origin) ? new URL(origin) : undefined
}

/** An IPv6 address may appear with or without brackets, and an IPv4 address may be mapped into IPv6. */
function normalized(name: string): string {
  return name
    .toLowerCase()
    .replace(/^\[|\]$/g, '')
    .replace(/^::ffff:(?=\d)/, '')
}

function quoted(header: string | undefined): string {
  return header === undefined ? '(none)' : JSON.stringify(header.slice(0, 100))
}
