import type { IncomingMessage, ServerResponse } from 'node:http'
import { Reply } from './reply.ts'

const PREFLIGHT_TTL_S = 600

/**
 * Adds the CORS headers if the request comes from one of the origins. Credentials are never allowed, so a page of another
 * origin needs a token and cannot use the cookie of the node's own page.
 *
 * @param origins - such as `https://app.example`; `*` allows all
 * @returns whether the origin is allowed
 */
export function allowOrigin(outgoing: ServerResponse, origins: readonly string[]): boolean {
  if (origins.length === 0) return false
  const { origin } = outgoing.req.headers
  outgoing.setHeader('vary', 'Origin')
  if (origin === undefined || !(origins.includes(origin) || origins.includes('*'))) return false
  outgoing.setHeader('access-control-allow-origin', origins.includes('*') ? '*' : origin)
  outgoing.setHeader('access-control-expose-headers', '*')
  return true
}

export function isPreflight({ method, headers }: IncomingMessage): boolean {
  return method === 'OPTIONS' && headers['access-control-request-method'] !== undefined
}

/** A browser sends no token with a preflight request, so this answer needs none. */
export function preflight({ headers }: IncomingMessage, methods: string): Reply {
  return new Reply(204, {
    'access-control-allow-methods': methods,
    'access-control-allow-headers': headers['access-control-request-headers'] ?? 'authorization',
    'access-control-max-age': String(PREFLIGHT_TTL_S),
  })
}
