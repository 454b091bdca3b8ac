import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { createSecureServer, Http2ServerResponse } from 'node:http2'
import type { AddressInfo, Server } from 'node:net'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { afterSending } from '../../../base/host/block-buffers.ts'
import { CertificateFiles } from '../../../base/http/certificate-files.ts'
import { limitConnections, Shares } from '../../../mesh/network/index.ts'
import type { Scheduled } from '../../../base/host/task.ts'
import { HEADER_LIMITS, http2Limits, listen, PUBLIC_LIMITS, TLS } from '../../../base/http/port.ts'
import { HttpError, type Answer, type Request } from './answer.ts'
import type { GatewayApp } from './app.ts'
import type { GatewayConfig } from './config.ts'
import type { RequestAddress } from './hosts.ts'

const LIMITS = { ...PUBLIC_LIMITS, stallMs: 30_000 }

export interface ServerInit extends Scheduled, Pick<GatewayConfig, 'host'>, Partial<Pick<GatewayConfig, 'tls'>> {
  /** Without one, requests come only through `handle`. */
  port: number | undefined
  app: Pick<GatewayApp, 'answer' | 'refusal'>
  /** Takes a request away from the app, and returns true if it has. */
  divert?(incoming: IncomingMessage, outgoing: ServerResponse): boolean
  onAnswered(status: number, bytes: number): void
  limits?: Partial<typeof LIMITS>
}

export function addressOfRequest({ url = '', headers, socket }: IncomingMessage): RequestAddress {
  // A client that takes the gateway for a proxy sends the host in the request line.
  const host = /^https?:\/\/([^/?]*)/.exec(url)?.[1] ?? String(headers[':authority'] ?? headers.host ?? '')
  return { host, headers, isTls: 'encrypted' in socket }
}

/** The gateway's port. It does not use the API's listener, because Kubo fetches from a gateway only over HTTP/2. */
export class GatewayServer {
  readonly #init: ServerInit
  readonly #limits: typeof LIMITS
  readonly #answers = new Shares()
  #server: Server | undefined
  #close: (() => Promise<void>) | undefined
  #files: CertificateFiles | undefined

  constructor(init: ServerInit) {
    this.#init = init
    this.#limits = { ...LIMITS, ...init.limits }
  }

  get port(): number {
    return (this.#server!.address() as AddressInfo).port
  }

  /** @throws {CodedError} E_PORT_TAKEN, E_LISTEN */
  async start(): Promise<void> {
    const { host, port } = this.#init
    if (port === undefined) return
    const server = await this.#create().catch((cause: unknown) => {
      const message = `the gateway cannot listen on ${host}:${port}: ${messageOf(cause)}`
      throw new CodedError('E_LISTEN', message, { hint: 'check gateway.tls.cert and gateway.tls.key', cause })
    })
    server.on('request', (incoming, outgoing) => void this.handle(incoming, outgoing))
    this.#close = limitConnections(server, this.#limits)
    await listen(server, { name: 'gateway', host, port })
    this.#server = server
  }

  async stop(): Promise<void> {
    this.#files?.stop()
    await this.#close?.()
  }

  async #create(): Promise<Server> {
    const { cert, key } = this.#init.tls ?? {}
    // The timeout of an answer comes first, so that the client gets its 504.
    const idleMs = this.#limits.stallMs + 5000
    if (cert === undefined && key === undefined) return createServer(HEADER_LIMITS).setTimeout(idleMs)
    if (cert === undefined || key === undefined) throw new Error('TLS needs both a certificate and a key')
    this.#files = new CertificateFiles('gateway.tls', { cert, key })
    const options = { ...TLS, ...http2Limits(this.#limits.answersPerAddress), allowHTTP1: true }
    const server = createSecureServer({ ...(await this.#files.read()), ...options })
    server.setTimeout(idleMs)
    this.#files.watch((identity) => server.setSecureContext({ ...identity, ...TLS }), this.#init)
    return server
  }

  /** It never rejects. */
  async handle(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    const { app, onAnswered, divert } = this.#init
    if (divert?.(incoming, outgoing)) return
    const release = this.#answers.take(incoming.socket, this.#limits.answers, this.#limits.answersPerAddress)
    const exchange = new Exchange(incoming, outgoing, this.#limits.stallMs)
    try {
      if (release === undefined) throw new HttpError(429, 'too many requests at once')
      await exchange.send(await app.answer(exchange.request))
    } catch (error) {
      const { signal } = exchange.request
      const refusal = app.refusal(signal.aborted ? signal.reason : error)
      if (outgoing.headersSent) exchange.cut()
      else await exchange.send(refusal).catch(() => exchange.cut())
    } finally {
      exchange.end()
      release?.()
      onAnswered(outgoing.statusCode, exchange.sentBytes)
    }
  }
}

/** One request and its response. */
class Exchange {
  readonly request: Request
  sentBytes = 0
  readonly #outgoing: ServerResponse
  readonly #ended = new AbortController()
  readonly #stall: NodeJS.Timeout
  readonly #onClose = (): void => this.#ended.abort(new HttpError(499, 'the client has gone'))

  constructor(incoming: IncomingMessage, outgoing: ServerResponse, stallMs: number) {
    const { method = '', url = '' } = incoming
    const [, path = '', search = ''] = /^(?:https?:\/\/[^/?]*)?([^?]*)(.*)$/s.exec(url) ?? []
    const query = new URLSearchParams(search)
    const { signal } = this.#ended
    this.request = { ...addressOfRequest(incoming), method, path: path || '/', search, query, signal }
    this.#outgoing = outgoing.once('close', this.#onClose)
    this.#stall = setTimeout(() => this.#ended.abort(new HttpError(504, 'the content did not arrive in time')), stallMs)
  }

  async send({ status, headers, body }: Answer): Promise<void> {
    const outgoing = this.#outgoing
    const isHead = this.request.method === 'HEAD'
    if (typeof body !== 'function') {
      const length = body === undefined ? {} : { 'content-length': String(Buffer.byteLength(body)) }
      outgoing.writeHead(status, { ...headers, ...length })
      if (!isHead && body !== undefined && body.length > 0) await this.#write(body)
    } else if (isHead) outgoing.writeHead(status, headers)
    else {
      // The headers wait for the first chunk, so that a failure before it still gets its own status.
      for await (const chunk of body()) {
        if (!outgoing.headersSent) outgoing.writeHead(status, headers)
        await this.#write(chunk)
      }
      if (!outgoing.headersSent) outgoing.writeHead(status, headers)
    }
    outgoing.end()
  }

  /** Ends the answer so that no client can take it for complete. */
  cut(): void {
    const outgoing: unknown = this.#outgoing
    if (outgoing instanceof Http2ServerResponse) {
      // Closing the stream would first end it as if it were complete.
      outgoing.stream.destroy(new Error('the answer is incomplete'))
    } else this.#outgoing.destroy()
  }

  end(): void {
    clearTimeout(this.#stall)
    this.#outgoing.off('close', this.#onClose)
  }

  async #write(chunk: string | Uint8Array): Promise<void> {
    this.sentBytes += chunk.length
    const hasRoom = this.#outgoing.write(chunk, afterSending(chunk))
    if (!hasRoom) await once(this.#outgoing, 'drain', { signal: this.request.signal })
    this.#stall.refresh()
  }
}
