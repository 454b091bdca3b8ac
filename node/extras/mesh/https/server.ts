import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer as createHttp2Server } from 'node:http2'
import { createServer, type Server } from 'node:https'
import type { Socket } from 'node:net'
import type { SecureContext, TLSSocket } from 'node:tls'
import type { Identity } from '../../../base/http/certificate-files.ts'
import { HEADER_LIMITS, http2Limits, listen, PUBLIC_LIMITS, TLS } from '../../../base/http/port.ts'
import { send } from '../../../base/http/reply.ts'
import { limitConnections, Shares } from '../../../mesh/network/index.ts'
import { hostOf, isAmong } from './hosts.ts'
import { textReply } from './pages.ts'
import type { Proof, Site } from './types.ts'

/** It is longer than the gateway's timeout, so that its clients get their 504. */
const IDLE_MS = 35_000
/** The protocol with which an authority asks for a proof (RFC 8737). */
const ACME = 'acme-tls/1'
const MISDIRECTED = textReply(421, 'This server does not answer for that host name.')
const CROWDED = textReply(429, 'There are too many requests at once. Try again in a moment.', { 'retry-after': '1' })

export interface ServerInit {
  /** The node's own origin. */
  url: URL
  host: string | undefined
  port: number
  /** Without a certificate for the name, the handshake uses the default one. */
  contextFor(servername: string): SecureContext | undefined
  /** The answers to open TLS-ALPN-01 challenges, by server name. */
  proofs: ReadonlyMap<string, Proof>
  /** The API takes whole connections, by the name in their handshake. */
  api: { host: string | undefined; accept(socket: Socket): void }
  pages(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void>
  webSocket(incoming: IncomingMessage, socket: Socket, head: Buffer): void
}

/** The public port. The host of each request decides who answers it, so no site ever answers for the node's own origin. */
export class PublicServer {
  readonly sites: Site[] = []
  readonly #init: ServerInit
  readonly #server: Server
  readonly #close: () => Promise<void>
  readonly #answers = new Shares()
  /** The connections on which a request waits for the end of the answer before it. */
  readonly #waiting = new WeakSet<Socket>()
  /** Kubo fetches from a gateway only over HTTP/2. */
  readonly #http2 = createHttp2Server(http2Limits(PUBLIC_LIMITS.answersPerAddress))

  constructor(init: ServerInit) {
    const choose = this.#chooseProtocol
    const proving = new WeakSet<TLSSocket>()
    this.#init = init
    const server = createServer({
      ...HEADER_LIMITS,
      ...TLS,
      // This runs after the choice of the protocol, and must not replace a proof.
      SNICallback(this: TLSSocket, name, done) {
        done(null, proving.has(this) ? undefined : init.contextFor(name.toLowerCase()))
      },
      ALPNCallback(this: TLSSocket, { servername, protocols }) {
        const name = String(servername).toLowerCase()
        const proof = protocols.includes(ACME) ? init.proofs.get(name) : undefined
        if (proof === undefined) return choose(name, protocols)
        proving.add(this)
        proof.wasAsked = true
        this.setKeyCert(proof.context)
        return ACME
      },
      shouldUpgradeCallback: (incoming) => this.#isOwn(incoming) && /^websocket$/i.test(incoming.headers.upgrade ?? ''),
    })
    const [serveHttp1] = server.listeners('secureConnection')
    server
      .removeAllListeners('secureConnection')
      .on('secureConnection', (socket: TLSSocket & { servername?: string | false }) => {
        if (socket.alpnProtocol === ACME) socket.on('error', () => undefined).destroySoon()
        else if (socket.servername && socket.servername.toLowerCase() === init.api.host) init.api.accept(socket)
        else if (socket.alpnProtocol === 'h2') this.#http2.emit('connection', socket)
        else serveHttp1!.call(server, socket)
      })
    this.#close = limitConnections(server, PUBLIC_LIMITS)
    server.on('upgrade', init.webSocket)
    server.setTimeout(IDLE_MS).on('request', this.#handle)
    this.#http2.on('request', this.#handle as () => void).setTimeout(IDLE_MS)
    this.#server = server
  }

  /** Sets the certificate for clients that name no host, as those do that dial an IP address. */
  setDefault(identity: Identity): void {
    this.#server.setSecureContext({ ...identity, ...TLS })
  }

  /** @throws {CodedError} E_PORT_TAKEN, E_LISTEN */
  async start(): Promise<void> {
    const { host, port, url } = this.#init
    const remedy = `set https.port to another port and forward port ${url.port || 443} to it`
    await listen(this.#server, { name: 'https', host, port, remedy })
  }

  stop(): Promise<void> {
    return this.#close()
  }

  readonly #chooseProtocol = (name: string, offered: string[]): string | undefined =>
    (this.#siteOf(name) === undefined ? ['http/1.1', 'http/1.0'] : ['h2', 'http/1.1']).find((one) =>
      offered.includes(one),
    )

  readonly #handle = (incoming: IncomingMessage, outgoing: ServerResponse): void => {
    const site = this.#siteOf(hostOfRequest(incoming))
    if (site !== undefined) return site.handle(incoming, outgoing)
    // A browser that has reused a site's HTTP/2 connection opens a new one when it gets this status.
    if (!this.#isOwn(incoming) || incoming.httpVersionMajor !== 1) return void send(MISDIRECTED, outgoing)
    if (outgoing.socket === null) return this.#postpone(incoming, outgoing)
    const release = this.#answers.take(incoming.socket, PUBLIC_LIMITS.answers, PUBLIC_LIMITS.answersPerAddress)
    if (release === undefined) void send(CROWDED, outgoing)
    else void this.#init.pages(incoming, outgoing).finally(release)
  }

  /** An answer that is made before its turn stays in memory, and older versions of Node never end it if the client goes. */
  #postpone(incoming: IncomingMessage, outgoing: ServerResponse): void {
    const { socket } = incoming
    if (this.#waiting.has(socket)) return void send(CROWDED, outgoing)
    this.#waiting.add(socket)
    outgoing.once('socket', () => {
      this.#waiting.delete(socket)
      this.#handle(incoming, outgoing)
    })
  }

  #isOwn(incoming: IncomingMessage): boolean {
    return hostOfRequest(incoming) === hostOf(this.#init.url)
  }

  #siteOf(host: string): Site | undefined {
    return host === hostOf(this.#init.url) ? undefined : this.sites.find(({ hosts }) => isAmong(host, hosts))
  }
}

/** @returns '' for a request line that names a host itself, which only proxies get */
function hostOfRequest({ url = '', headers }: IncomingMessage): string {
  const parsed = url.startsWith('/') ? URL.parse(`https://${headers[':authority'] ?? headers.host ?? ''}`) : null
  return parsed === null ? '' : hostOf(parsed)
}
