import { hash } from 'node:crypto'
import { CID } from 'multiformats/cid'
import { isCid, parseCid, type ContentPath } from '../../../../protocols/shared/content-path.ts'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { DNSLINK_TTL_S, type DnsLinks } from '../ipfs/index.ts'
import { addressOf, keyIn } from '../../../files/names/index.ts'
import type { Access } from './access.ts'
import { headerOf, HttpError, notPublic, pathOf, redirect, type Answer, type Headers, type Request } from './answer.ts'
import { selectionOf } from './car.ts'
import type { GatewayConfig } from './config.ts'
import { answerContent, segmentsOf } from './content.ts'
import { dispositionOf, formatOf, FORMATS, isVerifiable, type Asked } from './formats.ts'
import { domainIn, Hosts, inlined, labelOf, unknownHost, type Namespace, type Place } from './hosts.ts'
import { TEXT } from './media-types.ts'
import { answerProviders } from './routing.ts'

const MAX_PATH_BYTES = 4096
const MAX_URI_BYTES = 8192
const MAX_SEGMENTS = 64
const IMMUTABLE = 'max-age=29030400, immutable'
const GENERATED = 'max-age=604800, stale-while-revalidate=2678400'
const LIBP2P_KEY = 0x72
const METHODS = 'GET, HEAD, OPTIONS'
const CORS: Headers = {
  'access-control-allow-origin': '*',
  'access-control-allow-methods': METHODS,
  'access-control-allow-headers': 'Content-Type, Range, User-Agent, X-Requested-With',
  'access-control-expose-headers':
    'Content-Length, Content-Range, ETag, Ipfs-Uri, X-Chunked-Output, X-Ipfs-Path, X-Ipfs-Roots, X-Stream-Output',
}
/** Other websites can neither read nor embed private content. */
const PRIVATE: Headers = { 'cross-origin-resource-policy': 'same-origin' }
const STATUS_OF_CODE: Readonly<Record<string, number>> = {
  E_CID_INVALID: 400,
  E_HASH_UNSUPPORTED: 400,
  E_NOT_UNIXFS: 501,
  E_CODEC_UNSUPPORTED: 501,
  E_CONTENT_MALFORMED: 502,
  E_DNSLINK_FAILED: 502,
  E_PATH_UNSAFE: 502,
  E_STOPPING: 503,
}

/** A root and a path below it, as the request names them. */
interface Address {
  namespace: Namespace
  id: string
  /** The path below the root, with its escapes. */
  rest: string
}

/** What the `id` of an address is: a CID, the key of an IPNS name, or a domain. */
interface Named {
  cid?: CID
  key?: string
  domain?: string
  /** Its spelling as a subdomain, if it fits into one. */
  label: string | undefined
}

type Resolved = ContentPath & { ttlS: number }

/** Turns requests into answers. It has no route of the API, and never looks at a token or a cookie. */
export class GatewayApp {
  readonly #hosts: Hosts
  readonly #access: Access
  readonly #publicAccess: Access
  readonly #dnsLinks: DnsLinks | undefined
  readonly #url: string | undefined
  readonly #onError: (error: unknown) => void

  constructor(
    config: GatewayConfig,
    access: Access,
    onError: (error: unknown) => void,
    dns?: { links: DnsLinks; apiHosts: readonly string[] },
  ) {
    this.#hosts = new Hosts(config, dns?.apiHosts)
    this.#dnsLinks = dns?.links
    this.#publicAccess = access.publicOnly()
    this.#access = access
    this.#url = config.url
    this.#onError = onError
  }

  async answer(request: Request): Promise<Answer> {
    const place = this.#hosts.placeOf(request)
    const answer = await this.#route(request, place)
    // All paths of a host share one origin, so their content gets no origin at all.
    const isolation = place.site ? { 'origin-agent-cluster': '?1' } : { 'content-security-policy': 'sandbox' }
    // The header can turn a path into a site, and a cache must not give that answer to those who did not send it.
    const vary = 'Accept, X-Forwarded-Host'
    const headers = { ...answer.headers, ...isolation, vary, 'x-content-type-options': 'nosniff' }
    return isUnchanged(request, answer) ? { status: 304, headers } : { ...answer, headers }
  }

  /** Only the gateway's own messages and those about the content are sent: others may name members or files. */
  refusal(error: unknown): Answer {
    const { status, message } = this.#explain(error)
    const headers = {
      ...(!this.#access.servesAll && CORS),
      ...(status === 405 && { allow: METHODS }),
      ...((status === 429 || status === 504) && { 'retry-after': '5' }),
      'content-type': TEXT,
      'cache-control': 'no-store',
      'content-security-policy': 'sandbox',
      'x-content-type-options': 'nosniff',
    }
    return { status, headers, body: `${message}\n` }
  }

  #explain(error: unknown): { status: number; message: string } {
    if (error instanceof HttpError) return error
    if (codeOf(error) === 'E_CONTENT_NOT_FOUND') return { status: 504, message: 'the content did not arrive in time' }
    const status = STATUS_OF_CODE[codeOf(error)]
    if (status !== undefined) return { status, message: messageOf(error) }
    this.#onError(error)
    return { status: 500, message: 'the gateway could not read the content' }
  }

  async #route(request: Request, place: Place): Promise<Answer> {
    const { method, path } = request
    if (method === 'OPTIONS') return { status: 200, headers: CORS, body: '' }
    if (method !== 'GET' && method !== 'HEAD') throw new HttpError(405, 'the gateway is read-only')
    if (path.length > MAX_PATH_BYTES) throw new HttpError(414, `the path is longer than ${MAX_PATH_BYTES} bytes`)
    if (place.site !== undefined)
      return this.#serve(request, place, { namespace: place.site.namespace, id: place.site.label, rest: path })
    const [, kind, key] = /^\/routing\/v1\/(providers|ipns)\/([^/]+)$/.exec(path) ?? []
    if (key !== undefined)
      return kind === 'ipns' ? this.#record(request, addressOf(keyIn(key))) : this.#providers(request, place, key)
    const [, namespace, id = '', rest = ''] = /^\/(ipfs|ipns)\/([^/]*)(.*)$/.exec(path) ?? []
    if (namespace === undefined) throw new HttpError(404, 'the gateway serves /ipfs/CID and /ipns/NAME')
    // Browsers ask in this way for the links of a protocol for which the gateway is registered.
    const [, scheme, below] = /^(ipfs|ipns):\/\/([\x21-\x7e]+)$/.exec(request.query.get('uri') ?? '') ?? []
    if (id === '' && scheme !== undefined) return redirect(`/${scheme}/${below}`)
    return this.#serve(request, place, { namespace: namespace as Namespace, id, rest })
  }

  async #serve(request: Request, place: Place, { namespace, id, rest }: Address): Promise<Answer> {
    const asked = formatOf(request)
    const segments = segmentsOf(rest)
    if (segments.length > MAX_SEGMENTS) throw new HttpError(400, `the path has more than ${MAX_SEGMENTS} segments`)
    if (asked.format === 'car') selectionOf(request, asked)
    const named = namedBy(namespace, id)
    const { cid, key, domain, label } = named
    if (domain !== undefined && this.#dnsLinks === undefined)
      throw new HttpError(400, 'this gateway does not resolve DNSLink; its operator can set ipfs.resolvers')
    const isAtOrigin = place.site !== undefined && [label, domain].includes(place.site.label)
    // Programs that verify what they get need no origin, and may not follow redirects.
    if (place.base !== undefined && !isAtOrigin && (place.site || !isVerifiable(asked))) {
      if (label === undefined)
        throw new HttpError(400, `${cid ? 'CID' : 'DNSLink'} incompatible with DNS label length limit of 63 characters`)
      return moved(`${place.scheme}://${label}.${namespace}.${place.base}${rest || '/'}${request.search}`, 301)
    }
    if (asked.format === 'ipns-record') {
      if (key === undefined || segments.length > 0) throw new HttpError(400, 'only /ipns/KEY has a record')
      return this.#record(request, key)
    }
    // A name that is spelled as a peer id has capitals, so it could not be used as a host name.
    if (key !== undefined && /^[1Q]/.test(id) && !isVerifiable(asked))
      return moved(`/ipns/${key}${rest}${request.search}`, 302)
    if (place.site === undefined && rest === '' && headerOf(request, 'service-worker') === 'script')
      throw new HttpError(400, 'a service worker at this path would control all content')
    // Anybody can point a domain at this port and at any CID, so a domain never leads to private content.
    const access = domain === undefined ? this.#access : this.#publicAccess
    const name = await this.#resolve(named, place, request.signal)
    const root = cid ?? name!.root
    const blocks = await access.open(root, request)
    const shown = { namespace, id: domain ?? id, segments, place }
    const lookup = { request, asked, root, shown, blocks, isSite: place.site !== undefined }
    const answer = await answerContent({ ...lookup, segments: [...(name?.segments ?? []), ...segments] })
    const lifetime = answer.isGenerated ? GENERATED : IMMUTABLE
    const headers = {
      ...answer.headers,
      ...caching(blocks.isPublic, name === undefined ? lifetime : `max-age=${name.ttlS}`),
      ...locationOf(request, asked),
      ...addressHeaders(named, shown.id, segments, rest.endsWith('/')),
    }
    return { ...answer, headers }
  }

  /** @returns undefined for a CID */
  async #resolve({ key, domain }: Named, { site, base }: Place, signal: AbortSignal): Promise<Resolved | undefined> {
    if (domain === undefined) return key === undefined ? undefined : this.#access.resolveName(key, signal)
    const link = await this.#dnsLinks!.resolve(domain)
    if (link === undefined) throw site !== undefined && base === undefined ? unknownHost() : notPublic()
    if (link.namespace === 'ipfs') return { root: parseCid(link.id), segments: link.segments, ttlS: DNSLINK_TTL_S }
    const { root, segments, ttlS } = await this.#publicAccess.resolveName(nameIn(link.id), signal)
    return { root, segments: [...segments, ...link.segments], ttlS: Math.min(ttlS, DNSLINK_TTL_S) }
  }

  async #record(request: Request, address: string): Promise<Answer> {
    const { bytes, ttlS, isPublic } = await this.#access.recordOf(address, request.signal)
    const headers = {
      'content-type': FORMATS['ipns-record'],
      etag: `"${hash('sha256', bytes).slice(0, 32)}"`,
      ...caching(isPublic, `max-age=${ttlS}`),
      ...dispositionOf(request, { name: `${address}.ipns-record`, isAttachment: true }),
    }
    return { status: 200, headers, body: bytes }
  }

  async #providers(request: Request, { scheme, host }: Place, key: string): Promise<Answer> {
    if (!(await this.#access.isPublic(cidIn(key)))) throw notPublic()
    const answer = await answerProviders(request, new URL(this.#url ?? `${scheme}://${host}`))
    return { ...answer, headers: { ...answer.headers, ...CORS } }
  }
}

function namedBy(namespace: Namespace, id: string): Named {
  if (namespace === 'ipfs') {
    const cid = cidIn(id)
    return { cid, label: labelOf(cid) }
  }
  const domain = isCid(id) ? undefined : domainIn(id)
  if (domain !== undefined) return { domain, label: inlined(domain) }
  const key = nameIn(id)
  return { key, label: key }
}

/** Names what was asked for. The older header has no escapes, so it cannot name every path. */
function addressHeaders(
  { cid, key, domain }: Named,
  id: string,
  segments: readonly string[],
  hasSlash: boolean,
): Record<string, string> {
  const [namespace, end] = [cid === undefined ? 'ipns' : 'ipfs', hasSlash ? '/' : '']
  const escaped = pathOf(segments).replaceAll(/[!'()*]/g, (mark) => `%${Buffer.from(mark).toHex().toUpperCase()}`)
  const uri = `${namespace}://${cid?.toV1() ?? key ?? domain}${escaped}${end}`
  const path = [`/${namespace}`, id, ...segments].join('/') + (segments.length > 0 ? end : '')
  return {
    ...(uri.length <= MAX_URI_BYTES && { 'ipfs-uri': uri }),
    ...(/^[\t\x20-\x7e]*$/.test(path) && { 'x-ipfs-path': path }),
  }
}

function cidIn(text: string): CID {
  try {
    return parseCid(text)
  } catch {
    throw new HttpError(400, `invalid path ${JSON.stringify(`/ipfs/${text.slice(0, 128)}`)}: it has no valid CID`)
  }
}

/** Old links spell an IPNS name as a CID with the codec dag-pb, so only the hash counts. */
function nameIn(text: string): string {
  try {
    return addressOf(keyIn(String(CID.createV1(LIBP2P_KEY, parseCid(text).multihash))))
  } catch {
    return addressOf(keyIn(text))
  }
}

/** The new address follows from the old one alone, so any website may read it. */
function moved(location: string, status: number): Answer {
  return { status, headers: { location, ...CORS }, body: '' }
}

function caching(isPublic: boolean, lifetime: string): Headers {
  return { ...(isPublic ? CORS : PRIVATE), 'cache-control': `${isPublic ? 'public' : 'private'}, ${lifetime}` }
}

/** Tells caches the address of a format that was chosen by the Accept header. */
function locationOf({ path, query }: Request, { format, params }: Asked): Headers {
  if (format === undefined || query.has('format')) return {}
  const exact = new URLSearchParams([...query, ['format', format]])
  for (const name of format === 'car' ? ['version', 'order', 'dups'] : [])
    if (params[name] !== undefined && !exact.has(`car-${name}`)) exact.set(`car-${name}`, params[name])
  return { 'content-location': `${path}?${exact}` }
}

function isUnchanged(request: Request, { status, headers: { etag } }: Answer): boolean {
  const known = headerOf(request, 'if-none-match')
  if (known === undefined || etag === undefined || status > 299) return false
  const bare = (tag: string): string => tag.trim().replace(/^W\//, '')
  return known.split(',').some((tag) => bare(tag) === '*' || bare(tag) === bare(etag))
}
