import { lookup } from 'node:dns/promises'
import { once } from 'node:events'
import type { Agent } from 'node:http'
import { connect, isIP, type Socket } from 'node:net'
import { connect as connectTls, type TLSSocket } from 'node:tls'
import { isPublicAddress } from '../../../mesh/network/index.ts'

const MAX_ADDRESSES = 4
const CONNECT_MS = 10_000

export interface Transport {
  resolve(host: string): Promise<string[]>
  dial(address: string, port: number, signal: AbortSignal): Promise<Socket>
}

export const SYSTEM_TRANSPORT: Transport = {
  resolve: async (host) => (await lookup(host, { all: true })).map(({ address }) => address),
  async dial(host, port, signal) {
    const socket = connect({ host, port })
    try {
      await once(socket, 'connect', { signal })
      return socket
    } catch (error) {
      socket.destroy()
      throw error
    }
  },
}

/**
 * Connects to a host that a remote party has named. The name is resolved once and the checked address itself is dialled, so a
 * second answer of the name server cannot lead the connection into a private network.
 */
export async function dialPublic(host: string, port: number, transport: Transport): Promise<Socket> {
  const addresses = isIP(host) === 0 ? await transport.resolve(host) : [host]
  const refused = addresses.find((address) => !isPublicAddress(address))
  if (refused !== undefined) throw notPublic(refused)
  let failure: unknown = new Error('the name has no address')
  for (const address of addresses.slice(0, MAX_ADDRESSES)) {
    try {
      const socket = await transport.dial(address, port, AbortSignal.timeout(CONNECT_MS))
      const { remoteAddress = 'an unknown address' } = socket
      if (isPublicAddress(remoteAddress)) return socket
      socket.destroy()
      failure = notPublic(remoteAddress)
    } catch (error) {
      failure = error
    }
  }
  throw failure
}

/** Makes an agent of `node:https` connect only to the host of this URL, and only at a public address. */
export function dialOnlyPublic(agent: Agent, { hostname, port }: URL, transport: Transport): void {
  const host = hostname.replace(/^\[|\]$/g, '')
  agent.createConnection = (_options, done) => {
    dialPublic(host, Number(port || 443), transport)
      .then((socket) => startTls(socket, host))
      .then(
        (socket) => done!(null, socket),
        (error: Error) => done!(error, undefined as never),
      )
    return undefined
  }
}

/**
 * Node's HTTP client resets a connected socket on which bytes are waiting, and on a busy machine the server's handshake
 * comes that early. So the socket counts as connecting, which delays the handshake until the request has the socket.
 */
function startTls(socket: Socket, host: string): TLSSocket {
  Object.assign(socket, { connecting: true })
  setImmediate(() => Object.assign(socket, { connecting: false }).emit('connect'))
  return connectTls({ socket, host, ...(isIP(host) === 0 && { servername: host }) })
}

function notPublic(address: string): Error {
  const message = `${address} is not a public address, so a router may not name it`
  return Object.assign(new Error(message), { code: 'ENOTPUBLIC' })
}
