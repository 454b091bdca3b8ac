import { createServer, ServerResponse, type IncomingMessage, type Server, type ServerOptions } from 'node:http'
import { createServer as createTlsServer, type Server as TlsServer } from 'node:https'
import { isIPv6, type AddressInfo, type Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Service } from '../host/service.ts'
import type { Log } from '../telemetry/log.ts'
import type { Scheduled } from '../host/task.ts'
import { App, type AppOptions } from './app.ts'
import { CertificateFiles, type Identity } from './certificate-files.ts'
import { Connections } from './connections.ts'
import type { Dispatcher } from './dispatcher.ts'
import { readProtocol, type RawProtocol, type Secure, type Takeovers } from './first-bytes.ts'
import { HEADER_LIMITS, listen, TLS } from './port.ts'

// Idle clients must not hold sockets. Each check wakes the node, also without a connection, so checks are rare here.
const LIMITS = { ...HEADER_LIMITS, requestTimeout: 30_000, keepAliveTimeout: 5000, connectionsCheckingInterval: 5000 }
const MAX_CONNECTIONS = 512
const MAX_UPGRADED = 16_384
/** How long open answers may continue after the listener has begun to stop. */
const STOP_GRACE_MS = 1000

export interface ListenerOptions extends AppOptions, Scheduled {
  host: string
  /** 0 takes a free port. */
  port: number
  /** The paths of two PEM files, which may be replaced while the listener runs. */
  tls?: { cert: string; key: string }
  maxConnections?: number
  /** Upgraded connections have their own limit and do not count towards `maxConnections`. */
  maxUpgraded?: number
  takeovers?: Takeovers
  /** Lets a port without `tls` serve TLS as well. */
  secure?: Secure
  /** Closes the connections that `secure` does not take. */
  isSecureOnly?: boolean
}

/** An HTTP server on one port. The API is one, and features can have their own. */
export class Listener implements Service {
  readonly name: string
  /** The address for clients on this machine. It is known after `start`. */
  url = ''
  readonly #options: ListenerOptions
  readonly #app: App
  readonly #connections: Connections
  readonly #stopping = new AbortController()
  readonly #uploads = new WeakSet<Socket>()
  /** The connections whose first bytes have not arrived. */
  readonly #undecided = new Set<Socket>()
  readonly #log: Log
  readonly #files: CertificateFiles | undefined
  #server: Server | undefined
  #serveHttp: ((socket: Socket) => void) | undefined

  constructor(options: ListenerOptions, dispatcher: Dispatcher, log: Log) {
    this.name = options.name
    this.#options = options
    this.#log = log
    this.#files = options.tls && new CertificateFiles('api.tls', options.tls)
    this.#connections = new Connections(options.maxConnections ?? MAX_CONNECTIONS, options.maxUpgraded ?? MAX_UPGRADED)
    const expectUpload = ({ socket }: IncomingMessage) => void this.#uploads.add(socket)
    this.#app = new App(options, dispatcher, { log, signal: this.#stopping.signal, expectUpload })
  }

  /** @throws {CodedError} E_PORT_TAKEN, E_LISTEN */
  async start(): Promise<void> {
    const options = this.#options
    const server = createHttpServer(options, await this.#files?.read(), (request) => this.#app.isUpgrade(request))
    const onRequest = ({ socket }: IncomingMessage, outgoing: ServerResponse): void => {
      this.#connections.markActive(socket)
      void this.#app.handle(outgoing)
    }
    // The HTTP server still listens itself, because only then does it enforce its timeouts. It gets its connections from us.
    const event = options.tls === undefined ? 'connection' : 'secureConnection'
    const [serveHttp] = server.listeners(event)
    this.#serveHttp = (socket) => void serveHttp!.call(server, socket)
    server.removeAllListeners(event).on(event, this.#onConnection)
    // "100 Continue" is sent only when a handler reads the upload, so a client never sends one that is refused.
    server.on('request', onRequest).on('checkContinue', onRequest).on('clientError', this.#onClientError)
    server.on('upgrade', this.#onUpgrade)
    await listen(server, options)
    this.#server = server
    this.#files?.watch((pair) => (server as TlsServer).setSecureContext({ ...pair, ...TLS }), options)
    this.url = urlOf(options, server.address() as AddressInfo)
  }

  async stop(): Promise<void> {
    const server = this.#server
    this.#server = undefined
    this.#files?.stop()
    this.#stopping.abort(new CodedError('E_STOPPING', 'the node is stopping'))
    if (server === undefined) return
    const closed = Promise.all([new Promise((resolve) => server.close(resolve)), this.#connections.closed()])
    for (const socket of this.#undecided) socket.destroy()
    server.closeIdleConnections()
    const force = setTimeout(() => {
      server.closeAllConnections()
      this.#connections.destroyAll()
    }, STOP_GRACE_MS)
    await closed
    clearTimeout(force)
  }

  /** Serves a connection to the Unix socket, with the same limits and timeouts as those to the port. */
  acceptLocal(socket: Socket): void {
    if (this.#server === undefined) socket.destroy()
    else if (this.#connections.add(socket)) this.#choose(socket, ['http2', 'lines'])
  }

  /** Serves a connection on which another port has already spoken TLS. */
  accept(socket: Socket): void {
    if (this.#server === undefined) socket.destroy()
    else if (this.#connections.add(socket)) this.#serveHttp!(socket)
  }

  readonly #onConnection = (socket: Socket): void => {
    const { tls, takeovers } = this.#options
    if (!this.#connections.add(socket)) return
    if (takeovers?.http2 === undefined) this.#serveHttp!(socket)
    else if (tls === undefined) this.#choose(socket, ['http2'], this.#options.secure)
    else this.#serveTls(socket as TLSSocket)
  }

  #serveTls(socket: TLSSocket): void {
    if (socket.alpnProtocol === 'h2') void this.#handOver(socket, 'http2')
    else this.#serveHttp!(socket)
  }

  #choose(socket: Socket, offered: readonly RawProtocol[], secure?: Secure): void {
    this.#undecided.add(socket)
    readProtocol(socket, LIMITS.headersTimeout, (protocol) => {
      this.#undecided.delete(socket)
      if (protocol === undefined) return
      const raw = offered.find((one) => one === protocol)
      if (protocol === 'tls' && secure !== undefined) void this.#secure(socket, secure)
      else if (raw !== undefined && !this.#options.isSecureOnly) void this.#handOver(socket, raw)
      else this.#servePlain(socket)
    })
  }

  #servePlain(socket: Socket): void {
    if (this.#options.isSecureOnly || socket.destroyed) return void socket.destroy()
    this.#serveHttp!(socket)
    socket.resume()
  }

  async #secure(socket: Socket, secure: Secure): Promise<void> {
    this.#undecided.add(socket.on('error', destroy))
    try {
      const secured = await secure(socket)
      if (secured === undefined) this.#servePlain(socket)
      else if (this.#connections.replace(socket, secured)) this.#serveTls(secured)
    } catch (error) {
      this.#log.debug('a TLS handshake failed', { error })
      socket.destroy()
    } finally {
      this.#undecided.delete(socket)
    }
  }

  async #handOver(socket: Socket, protocol: RawProtocol): Promise<void> {
    socket.on('error', destroy)
    try {
      const accept = await this.#options.takeovers?.[protocol]?.()
      if (accept === undefined || socket.destroyed || this.#server === undefined) socket.destroy()
      else accept({ socket, keep: () => !socket.destroyed && this.#connections.markUpgraded(socket) })
    } catch (error) {
      this.#log.error('a connection could not be handed over', { protocol, error })
      socket.destroy()
    }
  }

  /** Node gives an upgrade request no response object. It gets one here, so that it can be refused like any other. */
  readonly #onUpgrade = (request: IncomingMessage, socket: Socket, head: Buffer): void => {
    socket.on('error', destroy)
    this.#connections.markActive(socket)
    const outgoing = new ServerResponse(request)
    outgoing.shouldKeepAlive = false
    try {
      outgoing.assignSocket(socket)
    } catch {
      // The client has pipelined the upgrade behind a request that is still being answered.
      return void socket.destroy()
    }
    outgoing.once('finish', () => socket.destroySoon())
    void this.#app.handle(outgoing, ({ accept, isDetached }) => {
      if (socket.destroyed) return
      if (!this.#connections.markUpgraded(socket)) return void outgoing.writeHead(503, { 'content-length': 0 }).end()
      if (isDetached) outgoing.detachSocket(socket)
      accept(request, socket, head)
    })
  }

  readonly #onClientError = (error: NodeJS.ErrnoException, socket: Socket): void => {
    // An upload has an idle timeout instead, so it may take longer than other requests.
    if (error.code === 'ERR_HTTP_REQUEST_TIMEOUT' && this.#uploads.has(socket)) return
    const status = error.code === 'ERR_HTTP_REQUEST_TIMEOUT' ? '408 Request Timeout' : '400 Bad Request'
    if (socket.writable) socket.end(`HTTP/1.1 ${status}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`)
    else socket.destroy()
  }
}

function destroy(this: Socket): void {
  this.destroy()
}

function createHttpServer(
  { takeovers }: ListenerOptions,
  identity: Identity | undefined,
  shouldUpgradeCallback: (request: IncomingMessage) => boolean,
): Server {
  const options = { ...LIMITS, shouldUpgradeCallback }
  if (identity === undefined) return createServer(options satisfies ServerOptions)
  // The order is the server's preference. Browsers and curl offer both and must get HTTP/1.1; gRPC offers only h2.
  const ALPNProtocols = takeovers?.http2 === undefined ? ['http/1.1'] : ['http/1.1', 'h2']
  return createTlsServer({ ...options, ...identity, ...TLS, ALPNProtocols })
}

function urlOf({ host, tls }: ListenerOptions, { port }: AddressInfo): string {
  const reachable = host === '0.0.0.0' ? '127.0.0.1' : host === '::' ? '::1' : host
  return `${tls === undefined ? 'http' : 'https'}://${isIPv6(reachable) ? `[${reachable}]` : reachable}:${port}`
}
