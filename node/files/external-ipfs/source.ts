import { Agent, request as httpRequest, type IncomingMessage } from 'node:http'
import { Agent as TlsAgent, request as httpsRequest } from 'node:https'
import { isIP } from 'node:net'
import { connect } from 'node:tls'
import { dialPublic, type Wires } from './public-dialer.ts'

export const REQUESTS_AT_ONCE = 8
const AGENT = { keepAlive: true, maxSockets: REQUESTS_AT_ONCE, timeout: 5000 }

/** The source has answered, but not with what was asked for. */
export class StatusError extends Error {
  readonly status: number

  constructor(status: number) {
    const isRedirect = status >= 300 && status < 400
    super(`it answered ${status}${isRedirect ? ', and redirects are not followed' : ''}`)
    this.status = status
  }
}

/** An HTTP server outside the mesh. */
export class Source {
  /** The host alone, since the rest of a configured URL may hold a secret. */
  readonly name: string
  readonly #base: string
  readonly #agent: Agent

  /** @param wires - given for an address that came from a router; it may then lead only to public addresses */
  constructor(url: string, wires?: Wires) {
    const { host, hostname, port, protocol } = new URL(url)
    this.name = host
    this.#base = url.replace(/\/+$/, '')
    this.#agent = protocol === 'https:' || wires !== undefined ? new TlsAgent(AGENT) : new Agent(AGENT)
    if (wires === undefined) return
    const bare = hostname.replace(/^\[|\]$/g, '')
    this.#agent.createConnection = (_options, done) => {
      dialPublic(bare, Number(port || 443), wires)
        .then((socket) => connect({ socket, host: bare, ...(isIP(bare) === 0 && { servername: bare }) }))
        .then(
          (socket) => done!(null, socket),
          (error: Error) => done!(error, undefined as never),
        )
      return undefined
    }
  }

  /** @throws {StatusError} for any status but 200 */
  async open(path: string, accept: string, signal: AbortSignal): Promise<IncomingMessage> {
    const url = new URL(this.#base + path)
    const request = url.protocol === 'https:' ? httpsRequest : httpRequest
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(url, { agent: this.#agent, headers: { accept }, signal }, resolve).on('error', reject).end()
    })
    if (response.statusCode === 200) return response
    response.destroy()
    throw new StatusError(response.statusCode ?? 0)
  }

  async read(path: string, accept: string, maxBytes: number, signal: AbortSignal): Promise<Buffer> {
    const chunks: Buffer[] = []
    let bytes = 0
    for await (const chunk of await this.open(path, accept, signal)) {
      bytes += (chunk as Buffer).length
      if (bytes > maxBytes) throw new Error(`it sent more than ${maxBytes} bytes`)
      chunks.push(chunk as Buffer)
    }
    return Buffer.concat(chunks)
  }

  close(): void {
    this.#agent.destroy()
  }
}
