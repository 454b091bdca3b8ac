// Hands the requests for NAME.fn.DOMAIN to the feature that runs functions.
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Answer } from './answer.ts'
import type { GatewayConfig } from './config.ts'
import { Hosts } from './hosts.ts'
import { TEXT } from './media-types.ts'
import { addressOfRequest, GatewayServer } from './server.ts'
import { baseUrlOf } from './urls.ts'

/** It must not reject. @param origin - the function's origin as the visitor sees it */
type Handler = (name: string, origin: string, incoming: IncomingMessage, outgoing: ServerResponse) => Promise<void>

export interface FunctionPort {
  serve(handler: Handler): void
  /** A node without a gateway opens a free port on loopback, which serves only functions and lasts until the node stops. */
  urlOf(name: string): Promise<{ url: string; isLasting: boolean }>
}

const NOT_FOUND: Answer = { status: 404, headers: { 'content-type': TEXT }, body: '404 Not Found\n' }

export class FunctionHosts implements FunctionPort {
  readonly #config: GatewayConfig
  readonly #hosts: Hosts
  readonly #isStarting: () => boolean
  #handler: Handler | undefined
  #local: Promise<GatewayServer> | undefined

  /** @param isStarting - says whether a handler is about to come, because the cell has functions */
  constructor(config: GatewayConfig, isStarting: () => boolean) {
    this.#isStarting = isStarting
    this.#config = config
    this.#hosts = new Hosts(config)
  }

  serve(handler: Handler): void {
    this.#handler = handler
  }

  async urlOf(name: string): Promise<{ url: string; isLasting: boolean }> {
    const { port, domain = 'localhost' } = this.#config
    if (port === undefined && !this.#config.https)
      return {
        url: `http://${name}.fn.localhost:${(await (this.#local ??= this.#openLocal())).port}/`,
        isLasting: false,
      }
    // Without a domain, a proxy has no subdomains that could lead to functions.
    const { url: _, ...direct } = this.#config
    const url = baseUrlOf(this.#config.domain === undefined ? direct : this.#config)
    url.hostname = `${name}.fn.${domain}`
    return { url: url.href, isLasting: true }
  }

  /** @returns whether the request was for a function */
  readonly divert = (incoming: IncomingMessage, outgoing: ServerResponse): boolean => {
    const address = addressOfRequest(incoming)
    const place = this.#hosts.functionOf(address)
    if (place === undefined) return false
    // A cache must not give this answer to those who did not send the header.
    if (place.host !== address.host) outgoing.setHeader('vary', 'X-Forwarded-Host')
    if (this.#handler !== undefined)
      void this.#handler(place.name, `${place.scheme}://${place.host}`, incoming, outgoing)
    else if (this.#isStarting()) outgoing.writeHead(503, { 'retry-after': '1' }).end()
    else outgoing.writeHead(404, NOT_FOUND.headers).end(NOT_FOUND.body)
    return true
  }

  async stop(): Promise<void> {
    await this.#local?.then(
      (server) => server.stop(),
      () => undefined,
    )
  }

  async #openLocal(): Promise<GatewayServer> {
    const app = { answer: async () => NOT_FOUND, refusal: () => NOT_FOUND }
    const server = new GatewayServer({ host: '127.0.0.1', port: 0, app, divert: this.divert, onAnswered() {} })
    await server.start()
    return server
  }
}
