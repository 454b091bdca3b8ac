// What all ports that serve HTTP have in common: the API's, the gateway's and the public one.
import { once } from 'node:events'
import type { Server } from 'node:net'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'

/** Slow clients must not hold sockets or memory. */
export const HEADER_LIMITS = { maxHeaderSize: 16_384, headersTimeout: 10_000, connectionsCheckingInterval: 1000 }
/** Node forgets the version when a server gets another certificate, so give these with each one. */
export const TLS = { minVersion: 'TLSv1.2', handshakeTimeout: 10_000 } as const
/** The limits of a port that anybody may use. */
export const PUBLIC_LIMITS = { answers: 256, answersPerAddress: 32, connections: 2048, connectionsPerAddress: 256 }

export function http2Limits(streams: number): { settings: object; maxSessionMemory: number } {
  return {
    settings: { maxConcurrentStreams: streams, maxHeaderListSize: HEADER_LIMITS.maxHeaderSize },
    // Each stream may have one block queued. A session over this many megabytes would refuse further streams.
    maxSessionMemory: 3 * streams,
  }
}

interface Place {
  /** The section of the configuration that has `host` and `port`. */
  name: string
  host: string | undefined
  port: number
  /** Replaces the advice to choose another port, where clients expect this one. */
  remedy?: string
}

/** @throws {CodedError} E_PORT_TAKEN, E_LISTEN */
export async function listen(server: Server, { name, host, port, remedy }: Place): Promise<void> {
  try {
    await once(server.listen({ host, port, exclusive: true }), 'listening')
  } catch (cause) {
    if (codeOf(cause) === 'EADDRINUSE')
      throw new CodedError('E_PORT_TAKEN', `port ${port}${host ? ` of ${host}` : ''} is in use by another program`, {
        hint: remedy ? `stop that program, or ${remedy}` : `choose another port with ${name}.port`,
        details: { kind: 'taken-port', subject: `${name}.port` },
        cause,
      })
    throw new CodedError('E_LISTEN', `cannot listen on ${host ? `${host}:` : 'port '}${port}: ${messageOf(cause)}`, {
      hint:
        remedy && codeOf(cause) === 'EACCES'
          ? `give the node the capability CAP_NET_BIND_SERVICE, or ${remedy}`
          : `change ${name}.host or ${name}.port`,
      cause,
    })
  }
}
