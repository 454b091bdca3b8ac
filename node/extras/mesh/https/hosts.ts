import { isIP } from 'node:net'
import type { PublicOrigin } from './types.ts'

/** The host of a URL as a certificate names it: an IPv6 address has no brackets. */
export function hostOf({ hostname }: URL): string {
  return hostname.replace(/^\[|\]$/g, '')
}

export function originOf(url: URL, peerId: string): PublicOrigin {
  const host = hostOf(url)
  const kind = isIP(host) === 0 ? 'dns' : `ip${isIP(host)}`
  return { origin: url.origin, peerId, address: `/${kind}/${host}/tcp/${url.port || 443}/tls/ws/p2p/${peerId}` }
}

/** A wildcard stands for one label, as in a certificate. */
export function isAmong(host: string, patterns: readonly string[]): boolean {
  return patterns.includes(host) || patterns.includes(host.replace(/^[^.]+/, '*'))
}
