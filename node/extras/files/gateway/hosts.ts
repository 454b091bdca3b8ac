import { isIP } from 'node:net'
import { base36 } from 'multiformats/bases/base36'
import type { CID } from 'multiformats/cid'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { isDomain, normalizeDomain } from '../ipfs/index.ts'
import { headerOf, HttpError, type Request } from './answer.ts'
import type { GatewayConfig } from './config.ts'

const MAX_LABEL_CHARS = 63
const FUNCTION_HOST = /^([a-z0-9-]{1,63})\.fn\.([a-z0-9.-]+)(:\d{1,5})?$/
/** Labels such as the `co` of `co.uk`, below which domains are registered. */
const SECOND_LEVEL = /^(ac|co|com|edu|gov|ne|net|or|org)\.[a-z]{2}$/

export type RequestAddress = Pick<Request, 'host' | 'headers' | 'isTls'>

const schemeOf = ({ isTls, headers }: RequestAddress): string =>
  isTls || headers['x-forwarded-proto'] === 'https' ? 'https' : 'http'

export type Namespace = 'ipfs' | 'ipns'

/** What the host of a request means. */
export interface Place {
  /** The scheme and the host as the client sees them. */
  scheme: string
  host: string
  /** The host, with its port, below which sites have subdomains. It is absent where there are none. */
  base?: string
  /** The site whose origin this is. A site without a `base` is the DNSLink of its own host name. */
  site?: { namespace: Namespace; label: string }
}

/** Decides which host names the gateway answers to, so that no other website can rebind its name to this port. */
export class Hosts {
  readonly #domains: readonly string[]
  readonly #pathHosts: readonly string[]
  readonly #apiHosts: readonly string[] | undefined

  /** @param apiHosts - given if DNSLink is on. Any other domain may then be a site, unless it could set cookies for these. */
  constructor({ domain, allow_hosts: allowed, url }: GatewayConfig, apiHosts?: readonly string[]) {
    this.#apiHosts = apiHosts
    this.#domains = domain === undefined ? ['localhost'] : [domain, 'localhost']
    this.#pathHosts = url === undefined ? allowed : [...allowed, new URL(url).hostname]
  }

  /** @throws {HttpError} 421 for an unknown host */
  placeOf(request: Request): Place {
    const scheme = schemeOf(request)
    const place = this.#find(request.host, scheme)
    const forwarded = headerOf(request, 'x-forwarded-host')
    // The scripts of a site can set any header on a request to their own origin, so a site cannot forward.
    return forwarded === undefined || place.site !== undefined ? place : this.#find(forwarded, scheme)
  }

  /** Finds the function whose origin a request is for. Neither a site nor a function can forward to one. */
  functionOf(request: RequestAddress): { name: string; scheme: string; host: string } | undefined {
    const forwarded = request.headers['x-forwarded-host']
    const host = (
      typeof forwarded === 'string' && this.#mayForward(request.host) ? forwarded : request.host
    ).toLowerCase()
    const [, name, parent = ''] = FUNCTION_HOST.exec(host) ?? []
    return name !== undefined && this.#domains.includes(parent) ? { name, scheme: schemeOf(request), host } : undefined
  }

  #mayForward(host: string): boolean {
    try {
      return this.#find(host, '').site === undefined
    } catch {
      return false
    }
  }

  #find(host: string, scheme: string): Place {
    const [, given = '', port = ''] = /^([a-z0-9.-]+|\[[0-9a-f:.]+\])(:\d{1,5})?$/i.exec(host) ?? []
    const name = normalizeDomain(given)
    if (this.#domains.includes(name)) return { scheme, host, base: name + port }
    for (const parent of this.#domains) {
      const below = name.endsWith(`.${parent}`) ? name.slice(0, -parent.length - 1) : ''
      const [, label, namespace] = /^(.+)\.(ipfs|ipns)$/.exec(below) ?? []
      if (label === undefined) continue
      const site = { namespace: namespace as Namespace, label: given.slice(0, label.length) }
      return { scheme, host, base: parent + port, site }
    }
    if (isIP(name.replace(/^\[|\]$/g, '')) !== 0 || this.#pathHosts.includes(name)) return { scheme, host }
    const isApart = this.#apiHosts?.every((other) => registrable(other) !== registrable(name))
    if (isApart !== true || !isDomain(name) || /\.(localhost)?$/.test(name)) throw unknownHost()
    return { scheme, host, site: { namespace: 'ipns', label: name } }
  }
}

export function unknownHost(): HttpError {
  return new HttpError(421, 'this is not a host name of the gateway; its operator can add it to gateway.allow_hosts')
}

/** Spells a domain as one label, which a wildcard certificate covers. @returns undefined if it does not fit */
export function inlined(domain: string): string | undefined {
  const label = domain.replaceAll('-', '--').replaceAll('.', '-')
  return label.length <= MAX_LABEL_CHARS ? label : undefined
}

/** @returns the domain that follows `/ipns/` or stands in a subdomain, plain or inlined; undefined for any other name */
export function domainIn(id: string): string | undefined {
  const domain = id.includes('.') ? id : id.replace(/--?/g, (dashes) => (dashes === '-' ? '.' : '-'))
  return isDomain(domain) ? normalizeDomain(domain) : undefined
}

/** Host names ignore case, so a label is in base32, or in base36 if that is too long. @returns undefined if neither fits */
export function labelOf(cid: CID): string | undefined {
  return [cid.toV1().toString(), cid.toV1().toString(base36)].find(({ length }) => length <= MAX_LABEL_CHARS)
}

/** A site could set cookies for an API that shares its registrable domain. @throws {CodedError} E_CONFIG_INVALID */
export function checkDomain(domain: string | undefined, apiHosts: readonly string[]): void {
  if (domain === undefined || domain === 'localhost') return
  const shared = apiHosts.find((host) => registrable(host) === registrable(domain))
  if (shared === undefined) return
  throw new CodedError('E_CONFIG_INVALID', `gateway.domain ${domain} shares its domain with the API's host ${shared}`, {
    hint: 'sites on the gateway could set cookies for the API; register a separate domain for the gateway',
  })
}

function registrable(host: string): string {
  const labels = host.toLowerCase().split('.')
  return labels.slice(SECOND_LEVEL.test(labels.slice(-2).join('.')) ? -3 : -2).join('.')
}
