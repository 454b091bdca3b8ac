// DNSLink (https://dnslink.dev): a TXT record at `_dnslink.DOMAIN` names the content of a domain.
import { Resolver } from 'node:dns/promises'
import { isCid, parsePath } from '../../../../protocols/shared/content-path.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { BoundedMap } from '../../../../protocols/shared/bounded.ts'

/** Node's resolver does not report the TTL of a TXT record, so every answer is kept for this long. */
export const DNSLINK_TTL_S = 60
/** The time for which a missing record or a failure is kept. */
const MISSING_MS = 5000
/** Strangers choose the domains, so the cache, the open queries and the records are limited. */
const MAX_CACHED = 1024
const MAX_QUERIES = 64
const MAX_RECORD_CHARS = 1024
/** The limit on a chain of domains that point to each other. */
const MAX_STEPS = 8
const NO_RECORD = new Set(['ENOTFOUND', 'ENODATA'])
const DOMAIN = /^(?=.{1,244}$)(?:[a-z0-9_][a-z0-9_-]{0,62}\.)+[a-z][a-z0-9-]{0,62}\.?$/i
const RECORD = /^dnslink=(\/(ipfs|ipns)\/([^/\s]+)(?:\/.*)?)$/

/** Where a domain leads. `id` is a CID or the key of an IPNS name, and never another domain. */
export interface DnsLink {
  namespace: 'ipfs' | 'ipns'
  id: string
  segments: string[]
}

export const isDomain = (text: string): boolean => DOMAIN.test(text)

/** Case and a trailing dot make no difference in a domain. */
export const normalizeDomain = (text: string): string => text.toLowerCase().replace(/\.$/, '')

/** Looks up DNSLink records at the operator's resolvers, and nowhere else. */
export class DnsLinks {
  readonly #resolver = new Resolver({ timeout: 2000, tries: 2 })
  /** By domain, the oldest first. */
  readonly #cached = new BoundedMap<string, { link: Promise<DnsLink | undefined>; until: number }>(MAX_CACHED)
  #queries = 0

  /** @param servers - addresses with an optional port; `system` stands for the resolvers of the machine */
  constructor(servers: readonly string[]) {
    this.#resolver.setServers(servers.flatMap((one) => (one === 'system' ? this.#resolver.getServers() : one)))
  }

  /** @returns undefined if the domain has no valid record @throws {CodedError} E_DNSLINK_FAILED */
  async resolve(domain: string): Promise<DnsLink | undefined> {
    const below: string[] = []
    for (let step = 0, name = domain; step < MAX_STEPS; step++) {
      const link = await this.#lookUp(normalizeDomain(name))
      if (link === undefined) return undefined
      below.unshift(...link.segments)
      if (link.namespace === 'ipfs' || !isDomain(link.id)) return { ...link, segments: below }
      name = link.id
    }
    throw failed(domain, `its records lead through more than ${MAX_STEPS} domains`, 'ask the owner of the domain')
  }

  stop(): void {
    this.#resolver.cancel()
  }

  #lookUp(domain: string): Promise<DnsLink | undefined> {
    const known = this.#cached.get(domain)
    if (known !== undefined && performance.now() < known.until) return known.link
    if (this.#queries >= MAX_QUERIES) throw failed(domain, 'too many lookups are under way', 'try again')
    const entry = { link: this.#query(domain), until: Infinity }
    const keepFor = (ms: number): number => (entry.until = performance.now() + ms)
    entry.link.then(
      (link) => keepFor(link === undefined ? MISSING_MS : DNSLINK_TTL_S * 1000),
      () => keepFor(MISSING_MS),
    )
    this.#cached.renew(domain, entry)
    return entry.link
  }

  /** Of several valid records, the first in alphabetical order counts. */
  async #query(domain: string): Promise<DnsLink | undefined> {
    this.#queries++
    try {
      const texts = (await this.#resolver.resolveTxt(`_dnslink.${domain}`)).map((parts) => parts.join('').trim())
      return texts.sort().map(linkIn).find(Boolean)
    } catch (error) {
      if (NO_RECORD.has(codeOf(error))) return undefined
      throw failed(domain, `the resolver gave no answer (${codeOf(error)})`, 'check ipfs.resolvers')
    } finally {
      this.#queries--
    }
  }
}

function linkIn(text: string): DnsLink | undefined {
  if (text.length > MAX_RECORD_CHARS) return undefined
  // The older form of a record has only a CID.
  const [, cid = ''] = /^dnslink=(.+)$/.exec(text) ?? []
  if (isCid(cid)) return { namespace: 'ipfs', id: cid, segments: [] }
  const [, path, namespace, id = ''] = RECORD.exec(text) ?? []
  if (path === undefined) return undefined
  if (namespace === 'ipns') return { namespace, id, segments: path.split('/').slice(3).filter(Boolean) }
  try {
    return { namespace: 'ipfs', id, segments: [...parsePath(path).segments] }
  } catch {
    return undefined
  }
}

function failed(domain: string, why: string, hint: string): CodedError {
  return new CodedError('E_DNSLINK_FAILED', `the DNSLink of ${domain} could not be resolved: ${why}`, { hint })
}
