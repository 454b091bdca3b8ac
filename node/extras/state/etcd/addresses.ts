import { hash } from 'node:crypto'
import { isIPv6 } from 'node:net'
import { hostname, networkInterfaces } from 'node:os'
import { z } from 'zod'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Call } from './call.ts'
import { clientUrl, type EtcdConfig } from './config.ts'

const WILDCARDS = ['0.0.0.0', '::']
const LOOPBACK = /^(localhost|\[?::1\]?|(::ffff:)?127\.[\d.]+)$/
/** Patroni waits only a second or two for the list of members. */
const ASK_MS = 750
const FIRST_ASK_MS = 3000

/** A member's answer to the query `etcd`. */
const announcement = z.object({
  url: clientUrl.nullable(),
  /** The URL is that of a plain API port, which also serves TLS with the cell's certificates. */
  servesBoth: z.boolean(),
  /** Identifies the machine, because a loopback address is of no use on another one. */
  machine: z.string().max(64),
})
type Announcement = z.output<typeof announcement>

/** The addresses at which etcd's clients reach this node and the other members. */
export class Addresses {
  readonly #node: Pick<NodeContext, 'api' | 'config' | 'membership' | 'operations'>
  readonly #config: EtcdConfig
  readonly #machine = hash('sha256', hostname()).slice(0, 16)
  /** The last answer of each member that was asked. A member that is away keeps its address. */
  readonly #heard = new Map<string, Announcement | undefined>()

  constructor(node: Pick<NodeContext, 'api' | 'config' | 'membership' | 'operations'>, config: EtcdConfig) {
    this.#node = node
    this.#config = config
  }

  announced(): Announcement {
    const { announce, host, port } = this.#config
    const { api, config } = this.#node
    const common = { servesBoth: false, machine: this.#machine }
    if (announce !== undefined) return { ...common, url: announce }
    if (WILDCARDS.includes(port === undefined ? config.api.host : host)) return { ...common, url: null }
    if (port !== undefined) return { ...common, url: `https://${isIPv6(host) ? `[${host}]` : host}:${port}` }
    return { ...common, url: api.url() || null, servesBoth: config.api.tls === undefined }
  }

  /** The names and addresses for this node's server certificate. */
  hosts(): string[] {
    const { announce, host } = this.#config
    const { api } = this.#node.config
    const own = Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address))
    const announced = announce === undefined ? [] : [new URL(announce).hostname]
    const all = ['localhost', '127.0.0.1', '::1', hostname(), host, api.host, ...api.allow_hosts, ...announced, ...own]
    const names = all.map((name) => name.toLowerCase().replace(/^\[|\]$/g, ''))
    return [...new Set(names)].filter((name) => /^[\w.:-]+$/.test(name) && !WILDCARDS.includes(name)).toSorted()
  }

  /** Returns the URL of a member for the client of a call, if there is one that the client can use. */
  async urlsOf(peerId: string, { headers, socket }: Call): Promise<string[]> {
    const isSecure = 'encrypted' in socket
    if (peerId === this.#node.membership.self.peerId) {
      const reached = `${isSecure ? 'https' : 'http'}://${headers[':authority'] ?? headers.host}`
      return [this.#config.announce ?? reached].filter((url) => URL.canParse(url))
    }
    const { url = null, servesBoth, machine } = (await this.#ask(peerId)) ?? {}
    if (url === null) return []
    const isLocal = machine === this.#machine && LOOPBACK.test(socket.remoteAddress ?? 'localhost')
    if (LOOPBACK.test(new URL(url).hostname) && !isLocal) return []
    return [servesBoth && isSecure ? url.replace('http:', 'https:') : url]
  }

  async #ask(peer: string): Promise<Announcement | undefined> {
    // The first question may make the member load this feature.
    const signal = AbortSignal.timeout(this.#heard.has(peer) ? ASK_MS : FIRST_ASK_MS)
    let answer: Announcement | undefined
    try {
      for await (const { data } of this.#node.operations.query('etcd', { peer }, signal)) {
        answer = announcement.safeParse(data).data
        break
      }
    } catch {
      // The member is away.
    }
    this.#heard.set(peer, answer ?? this.#heard.get(peer))
    return this.#heard.get(peer)
  }
}
