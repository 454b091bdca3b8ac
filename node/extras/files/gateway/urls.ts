import { isIPv6 } from 'node:net'
import type { CID } from 'multiformats/cid'
import { pathOf } from './answer.ts'
import type { GatewayConfig } from './config.ts'
import { labelOf } from './hosts.ts'

/** The address under which clients reach the gateway. */
export function baseUrlOf({ url, host, port, tls, domain }: GatewayConfig): URL {
  const local = host === '0.0.0.0' ? '127.0.0.1' : host === '::' ? '::1' : host
  const name = domain ?? (isIPv6(local) ? `[${local}]` : local)
  return new URL(url ?? `${tls.cert === undefined ? 'http' : 'https'}://${name}:${port}`)
}

/** @param root - a CID, or the address of an IPNS name */
export function urlsOf(config: GatewayConfig, root: CID | string, segments: readonly string[] = []) {
  const base = baseUrlOf(config)
  const [namespace, label] = typeof root === 'string' ? ['ipns', root] : ['ipfs', labelOf(root)]
  const pathUrl = `${base.origin}/${namespace}/${root}${pathOf(segments)}`
  const isLocal = ['localhost', '127.0.0.1', '[::1]'].includes(base.hostname)
  const domain = config.domain ?? (isLocal ? 'localhost' : undefined)
  if (domain === undefined || label === undefined) return { url: pathUrl, pathUrl }
  const port = base.port === '' ? '' : `:${base.port}`
  return { url: `${base.protocol}//${label}.${namespace}.${domain}${port}${pathOf(segments) || '/'}`, pathUrl }
}
