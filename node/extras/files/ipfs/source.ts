import { Agent, type IncomingMessage } from 'node:http'
import { Agent as TlsAgent } from 'node:https'
import { readUpTo } from '../../../../protocols/shared/read-bytes.ts'
import { sendRequest } from '../../../base/http/outgoing.ts'
import { dialOnlyPublic, type Transport } from './public-dialer.ts'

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

  /** @param transport - given for an address that came from a router; it may then lead only to public addresses */
  constructor(url: string, transport?: Transport) {
    const { host, protocol } = new URL(url)
    this.name = host
    this.#base = url.replace(/\/+$/, '')
    this.#agent = protocol === 'https:' || transport !== undefined ? new TlsAgent(AGENT) : new Agent(AGENT)
    if (transport !== undefined) dialOnlyPublic(this.#agent, new URL(url), transport)
  }

  /** @throws {StatusError} for any status but 200 */
  async open(path: string, accept: string, signal: AbortSignal): Promise<IncomingMessage> {
    const response = await sendRequest(new URL(this.#base + path), { agent: this.#agent, headers: { accept }, signal })
    if (response.statusCode === 200) return response
    response.destroy()
    throw new StatusError(response.statusCode ?? 0)
  }

  async read(path: string, accept: string, maxBytes: number, signal: AbortSignal): Promise<Buffer> {
    const bytes = await readUpTo(await this.open(path, accept, signal), maxBytes)
    if (bytes.length > maxBytes) throw new Error(`it sent more than ${maxBytes} bytes`)
    return bytes
  }

  close(): void {
    this.#agent.destroy()
  }
}
