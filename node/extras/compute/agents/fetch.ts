// The requests that agents and functions send out under the right `fetch:PREFIX`.
import { isUtf8 } from 'node:buffer'
import { lookup as lookUpHost } from 'node:dns/promises'
import { Agent, type IncomingMessage } from 'node:http'
import { isIPv4, type LookupFunction } from 'node:net'
import { z } from 'zod'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { readUpTo } from '../../../../protocols/shared/read-bytes.ts'
import type { Caller } from '../../../base/http/caller.ts'
import { reasonOf, sendRequest } from '../../../base/http/outgoing.ts'
import { validateParams } from '../../../base/http/params.ts'
import { demand } from '../../../base/http/rights.ts'
import { FETCH, urlResource } from '../../../base/http/url-right.ts'
import { AddressRanges, scopeOfHost } from '../../../mesh/network/index.ts'
import { decoded } from './decode.ts'

const MAX_REDIRECTS = 10
const MAX_SKILL_BYTES = 1_048_576
const SKILL_TIMEOUT_MS = 30_000
/** These describe one connection, so they are never passed on. */
export const HOP_HEADERS = /^(connection|keep-alive|proxy-.*|te|trailer|transfer-encoding|upgrade|content-length)$/
/** Without `accept-encoding` a server sends a body that the script can read. */
const OWN_HEADERS = /^(host|expect|accept-encoding)$/
/** Only these follow a redirect to another origin, because any other may hold a key. */
const HARMLESS_HEADERS = /^(accept|accept-language|content-type|range|user-agent)$/

const GLOBAL_IPV6 = new AddressRanges(['2000::/3'])
/** Unspecified, reserved and multicast addresses, and the IPv6 tunnels that can lead to any IPv4 address. */
const SPECIAL = new AddressRanges([
  '0.0.0.0/8',
  '192.0.0.0/24',
  '198.18.0.0/15',
  '224.0.0.0/3',
  '2001::/32',
  '2002::/16',
])

const isPublic = (address: string): boolean =>
  (isIPv4(address) || GLOBAL_IPV6.has(address)) && scopeOfHost(address) === 'internet' && !SPECIAL.has(address)

export interface Outbound {
  url: string
  method: string
  headers: Record<string, string>
  body?: Uint8Array | undefined
  redirect: 'follow' | 'manual' | 'error'
}

/** The caller must read or destroy `body`. */
export interface Fetched {
  status: number
  statusText: string
  headers: [name: string, value: string][]
  url: string
  redirected: boolean
  body: IncomingMessage
}

/** Tests replace the resolver and the dialler. */
interface Network {
  resolve?(host: string): Promise<{ address: string; family: number }[]>
  dial?: Agent['createConnection']
}

export function headerPairs(raw: readonly string[]): [string, string][] {
  return raw.flatMap((name, at) => (at % 2 === 0 ? [[name.toLowerCase(), raw[at + 1]!] as [string, string]] : []))
}

/** A script chooses the case of the names, so they are compared and kept in lower case. */
function kept(headers: Outbound['headers'], isKept: (name: string) => boolean): Outbound['headers'] {
  return Object.fromEntries(headerPairs(Object.entries(headers).flat()).filter(([name]) => isKept(name)))
}

const failure = (message: string): CodedError => new CodedError('E_FETCH_FAILED', message)

/** @throws {CodedError} E_FORBIDDEN, E_INVALID_INPUT */
export function demandUrl(caller: Caller, text: string): URL {
  demand(caller, FETCH, urlResource(text))
  return new URL(text)
}

function redirected(request: Outbound, status: number, target: URL): Outbound {
  const isSameOrigin = target.origin === new URL(request.url).origin
  const headers = kept(request.headers, (name) => isSameOrigin || HARMLESS_HEADERS.test(name))
  const next = { ...request, url: target.href, headers }
  const becomesGet = status === 303 ? request.method !== 'HEAD' : status < 303 && request.method === 'POST'
  if (!becomesGet) return next
  return { ...next, method: 'GET', body: undefined, headers: kept(headers, (name) => !name.startsWith('content-')) }
}

/**
 * A name must resolve to public addresses only, and the connection uses the very addresses that were checked. An address
 * in the URL is not resolved. It needs no check, since a right names one origin and only the owner can create a right.
 */
export class Fetcher {
  readonly #network: Network
  readonly #agents = new Map<string, Agent>()

  constructor(network: Network = {}) {
    this.#network = network
  }

  /** @throws {CodedError} E_FORBIDDEN, E_INVALID_INPUT, E_FETCH_FAILED */
  async fetch(caller: Caller, given: Outbound, signal: AbortSignal): Promise<Fetched> {
    if (/^(CONNECT|TRACE)$/i.test(given.method))
      throw new CodedError('E_INVALID_INPUT', `fetch cannot use the method ${given.method}`)
    let request = {
      ...given,
      headers: kept(given.headers, (name) => !HOP_HEADERS.test(name) && !OWN_HEADERS.test(name)),
    }
    for (let count = 0; count <= MAX_REDIRECTS; count++) {
      const url = demandUrl(caller, request.url)
      const body = await this.#send(url, request, signal)
      const { statusCode: status = 0, statusMessage: statusText = '', headers, rawHeaders } = body
      if (
        ![301, 302, 303, 307, 308].includes(status) ||
        headers.location === undefined ||
        request.redirect === 'manual'
      )
        return { status, statusText, headers: headerPairs(rawHeaders), url: url.href, redirected: count > 0, body }
      body.destroy()
      const target = URL.parse(headers.location, url.href)
      if (target === null || request.redirect === 'error') throw failure(`${url.origin} answered with a redirect`)
      request = redirected(request, status, target)
    }
    throw failure(`the request was redirected more than ${MAX_REDIRECTS} times`)
  }

  stop(): void {
    for (const agent of this.#agents.values()) agent.destroy()
  }

  async #send(url: URL, { method, headers, body }: Outbound, signal: AbortSignal): Promise<IncomingMessage> {
    const agent = await this.#agentFor(url.protocol)
    const length = body === undefined ? {} : { 'content-length': String(body.length) }
    try {
      const response = await sendRequest(url, { method, headers: { ...headers, ...length }, body, agent, signal })
      // A body that nobody reads yet may be cut. Its reader still gets the error.
      return response.on('error', () => undefined)
    } catch (error) {
      throw error instanceof CodedError ? error : failure(`the request to ${url.origin} failed: ${reasonOf(error)}`)
    }
  }

  async #agentFor(protocol: string): Promise<Agent> {
    const Kind = protocol === 'https:' ? (await import('node:https')).Agent : Agent
    if (!this.#agents.has(protocol)) {
      const agent = new Kind({ lookup: this.#lookup, keepAlive: true, maxFreeSockets: 8, timeout: 4000 })
      if (this.#network.dial !== undefined) agent.createConnection = this.#network.dial
      this.#agents.set(protocol, agent)
    }
    return this.#agents.get(protocol)!
  }

  async #publicAddresses(host: string): Promise<{ address: string; family: number }[]> {
    const found = await (this.#network.resolve?.(host) ?? lookUpHost(host, { all: true }))
    if (found.length > 0 && found.every(({ address }) => isPublic(address))) return found
    throw new CodedError('E_FORBIDDEN', `${host} resolves to an address that is not public`, {
      hint: 'use the address itself in the URL and in the right, as in fetch:http://127.0.0.1:9000/',
    })
  }

  readonly #lookup: LookupFunction = (host, { all }, done) => {
    this.#publicAddresses(host).then(
      (found) => (all === true ? done(null, found) : done(null, found[0]!.address, found[0]!.family)),
      (error: Error) => done(error, []),
    )
  }
}

const skillParams = z.strictObject({
  url: z.string(),
  method: z.string().toUpperCase().default('GET'),
  headers: z.record(z.string(), z.string()).default({}),
  body: z.string().optional(),
  redirect: z.enum(['follow', 'manual', 'error']).default('follow'),
})

/** Reads the parameters of the skill `fetch`. */
export function outboundOf(params: Record<string, unknown>): Outbound {
  const { body, ...rest } = validateParams(skillParams, params) as z.output<typeof skillParams>
  return { ...rest, body: body === undefined ? undefined : Buffer.from(body) }
}

/** Performs the skill `fetch`. A body that is not text arrives as base64. */
export async function fetchWhole(fetcher: Fetcher, caller: Caller, request: Outbound, signal: AbortSignal) {
  const limited = anySignal([signal, AbortSignal.timeout(SKILL_TIMEOUT_MS)])
  const fetched = await fetcher.fetch(caller, request, limited)
  const { body, headers: _, ...head } = fetched
  const plain = decoded(fetched)
  const bytes = await readUpTo(plain.body, MAX_SKILL_BYTES).catch((error: unknown) => {
    throw failure(`the answer of ${new URL(head.url).origin} is incomplete: ${reasonOf(error)}`)
  })
  if (bytes.length > MAX_SKILL_BYTES)
    throw new CodedError('E_AGENT_TOO_LARGE', 'the result of a skill may have at most 1 MiB')
  const content = isUtf8(bytes) ? { body: bytes.toString() } : { body: bytes.toString('base64'), encoding: 'base64' }
  const headers = Object.entries(body.headers).filter(([name]) => plain.headers.some(([one]) => one === name))
  return { ...head, headers: Object.fromEntries(headers), ...content }
}
