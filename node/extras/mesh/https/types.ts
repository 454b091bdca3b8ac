import type { IncomingMessage, ServerResponse } from 'node:http'
import type { SecureContext } from 'node:tls'
import type { Identity } from '../../../base/http/certificate-files.ts'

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

/** The certificate that answers a TLS-ALPN-01 challenge. */
export interface Proof {
  context: SecureContext
  wasAsked: boolean
}

export interface Https {
  /** Undefined unless this node has a public port and a valid certificate for it. */
  own(): PublicOrigin | undefined
  /** Reports on the certificate of another port in `doctor`, alerts and metrics. @param section - its key in the configuration */
  follow(section: string, paths: Identity): Promise<void>
  /** The node must have a public port. @throws {CodedError} E_CONFIG_INVALID if the port has one of the hosts already */
  addSite(site: Site): Promise<void>
}
