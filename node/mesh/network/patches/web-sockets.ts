// The WebSocket listener has no options that limit messages or sockets before their upgrade.
// It can neither share a port nor replace its certificate in place.
// Tests: test/integration/mesh/network/web-sockets.test.ts, test/integration/extras/mesh/https.test.ts
import type { EventEmitter } from 'node:events'
import type { IncomingMessage } from 'node:http'
import type { Server, Socket } from 'node:net'
import type { Server as TlsServer } from 'node:tls'
import type { Libp2p, Listener, Transport } from '@libp2p/interface'
import { webSockets, type WebSocketsComponents } from '@libp2p/websockets'
import type { Identity } from '../../../base/http/certificate-files.ts'
import { TLS } from '../../../base/http/port.ts'
import { ownerOf, type AddressRanges } from '../addresses/address-range.ts'
import { remoteHostOf } from '../addresses/shares.ts'
import * as limits from '../limits.ts'
import { componentsOf } from './libp2p.ts'
import { PendingHandshakes } from '../transport/pending-handshakes.ts'

/** A message is one encrypted frame, 64 KiB at most. */
const MAX_MESSAGE_BYTES = 1_048_576

/** The listeners that have been given a certificate. */
const secured = new WeakSet<Listener>()

export interface WebSocketOptions {
  maxConnections: number
  trusted: AddressRanges
}

/**
 * WebSockets with the limits that TCP has. libp2p asks the gater only when a socket has become a WebSocket: until then it
 * would wait for any number of sockets.
 */
export function boundedWebSockets(options: WebSocketOptions): (components: WebSocketsComponents) => Transport {
  const create = webSockets({ maxBufferedAmount: 4_194_304 })
  return (components) => {
    const transport = create(components)
    const createListener = transport.createListener.bind(transport)
    transport.createListener = (listenOptions) => bounded(createListener(listenOptions), options)
    return transport
  }
}

type Upgraded = (webSocket: EventEmitter, request: IncomingMessage) => void

/** The internals of libp2p's listener, which its types do not expose. */
interface Inner {
  server: Server
  /** Only an address with TLS has one. */
  https?: TlsServer
  safeDispatchEvent(type: 'listening'): void
  onWsServerConnection(webSocket: EventEmitter, request: { socket: Partial<Socket> }): void
  /** The server of the `ws` package. */
  wsServer: {
    options: { maxPayload: number }
    on(event: 'headers', listener: (headers: string[], request: IncomingMessage) => void): void
    handleUpgrade(request: IncomingMessage, socket: Socket, head: Buffer, done: Upgraded): void
  }
}

function bounded(listener: Listener, { maxConnections, trusted }: WebSocketOptions): Listener {
  const { server, wsServer } = listener as unknown as Inner
  const pending = new PendingHandshakes()
  const settle = new Map<string, () => void>()
  // Under TLS, a request has another socket than the connection had.
  const keyOf = (socket: Socket): string => `${socket.localAddress} ${socket.remoteAddress} ${socket.remotePort}`
  server.maxConnections = maxConnections
  wsServer.options.maxPayload = MAX_MESSAGE_BYTES
  server.on('connection', (socket: Socket) => {
    const knock = {
      abort: () => void socket.destroy(),
      addEventListener: (_: 'close', listener: () => void) => void socket.once('close', listener),
    }
    const host = socket.remoteAddress ?? ''
    pending.add(ownerOf(host), knock, trusted.has(host) ? limits.TRUSTED_PENDING : limits.STRANGER_PENDING)
    const late = setTimeout(knock.abort, limits.UPGRADE_TIMEOUT_MS)
    const key = keyOf(socket)
    socket.once('close', () => settle.get(key)?.())
    settle.set(key, () => {
      settle.delete(key)
      clearTimeout(late)
      pending.remove(knock)
    })
  })
  // The headers are written when a request is accepted as a WebSocket.
  wsServer.on('headers', (_, { socket }) => settle.get(keyOf(socket))?.())
  // Nobody can use an address with TLS until it has a certificate.
  const getAddrs = listener.getAddrs.bind(listener)
  listener.getAddrs = () =>
    (listener as unknown as Inner).https === undefined || secured.has(listener) ? getAddrs() : []
  return listener
}

/** Gives a certificate to the listen addresses that end in `/tls/ws`. Open connections stay. */
export function secureWebSockets(libp2p: Libp2p, identity: Identity): void {
  for (const listener of componentsOf(libp2p).transportManager.getListeners()) {
    const inner = listener as unknown as Inner
    if (inner.https === undefined) continue
    inner.https.setSecureContext({ ...identity, ...TLS })
    if (secured.has(listener)) continue
    secured.add(listener)
    inner.safeDispatchEvent('listening')
  }
}

/** Returns a function that makes an upgrade request on another server a connection of the mesh, as if it had come to `/ws`. */
export function adoptWebSockets(libp2p: Libp2p): (request: IncomingMessage, socket: Socket, head: Buffer) => void {
  const { transportManager, upgrader } = componentsOf(libp2p)
  const transport = transportManager.getTransports().find((one) => one[Symbol.toStringTag] === '@libp2p/websockets')!
  const listener = transport.createListener({ upgrader })
  // libp2p closes only the listeners that it has created itself.
  libp2p.addEventListener('stop', () => void listener.close().catch(() => undefined), { once: true })
  const inner = listener as unknown as Inner
  // This listener has no port, and would drop every connection as if it had been closed.
  inner.server.address = () => ({ address: '', family: '', port: 0 })
  return (request, socket, head) => {
    const remote = { remoteAddress: remoteHostOf(socket), remotePort: socket.remotePort }
    inner.wsServer.handleUpgrade(request, socket, head, (webSocket) =>
      inner.onWsServerConnection(webSocket, { socket: remote }),
    )
  }
}
