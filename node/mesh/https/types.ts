import type { IncomingMessage, ServerResponse } from 'node:http'

/** Where browsers reach a node. */
export interface PublicOrigin {
  /** `https://HOST`, with a port unless that is 443. */
  origin: string
  peerId: string
  /** The multiaddr of the mesh's WebSocket on that origin. It ends in the peer id. */
  address: string
}

/** Further host names on the public port. */
export interface Site {
  /** The first is a domain, and the others are wildcards below it. */
  hosts: readonly string[]
  /** It gets HTTP/2 requests too, and must not throw. */
  handle(incoming: IncomingMessage, outgoing: ServerResponse): void
}

export interface Https {
  /** Undefined unless this node has a public port and a valid certificate for it. */
  own(): PublicOrigin | undefined
}
