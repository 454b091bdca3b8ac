// The TCP transport hides its sockets. Kairos needs them to join small writes, to punch holes and to share its port
// with lanes.
// Related upstream: libp2p/js-libp2p#2620
// Tests: test/integration/mesh/network/small-messages.test.ts, test/integration/mesh/network/internals.test.ts
import type { Socket } from 'node:net'
import type { Connection as PeerConnection, MultiaddrConnection, Transport, Upgrader } from '@libp2p/interface'
import { tcp, type TCPComponents, type TCPOptions } from '@libp2p/tcp'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Uint8ArrayList } from 'uint8arraylist'
import { holdWrite } from '../../../../protocols/shared/held-writes.ts'
import type { LanePort } from '../lanes/port.ts'

type Upgraders = { upgrader: Upgrader }

/** What dial-backs and hole punching need of the sockets. */
export interface SocketHooks {
  /** @returns the local port from which to dial; undefined leaves it to the system */
  localPort(target: Multiaddr): number | undefined
  /** Another program listens on that port. */
  portTaken(): void
  /** @returns true when an inbound socket has served its purpose with its first bytes, and is to be closed */
  takesSocket(firstBytes: Uint8Array): boolean
}

/**
 * TCP whose connections write once in a turn of the event loop.
 *
 * libp2p 3 writes each piece by itself: a Noise frame is two packets (its length, then the rest), and a message that
 * needs an answer of the muxer twice that. On a link of small messages, as a cell's, that was most of the time.
 */
export function coalescingTcp(
  options: TCPOptions,
  hooks?: SocketHooks,
  port?: LanePort,
): (components: TCPComponents) => Transport {
  const create = tcp(options)
  return (components) => {
    const transport = create(components)
    const dial = transport.dial.bind(transport)
    const createListener = transport.createListener.bind(transport)
    transport.dial = (address, dialOptions) => {
      const from = (port: object): Promise<PeerConnection> =>
        dial(address, upgradingCoalesced({ ...dialOptions, ...port }))
      // A punch names its port, and is pointless from any other.
      const localPort = 'localPort' in dialOptions ? undefined : hooks?.localPort(address)
      if (localPort === undefined) return from({})
      return from({ localPort }).catch((error: NodeJS.ErrnoException) => {
        if (error.syscall === 'bind') hooks?.portTaken()
        // The same pair of ports is in use, or was a moment ago.
        else if (error.code?.startsWith('EADDR') !== true) throw error
        return from({})
      })
    }
    transport.createListener = (listenOptions) => createListener(upgradingCoalesced(listenOptions, hooks, port))
    return transport
  }
}

function upgradingCoalesced<Options extends Upgraders>(
  options: Options,
  hooks?: SocketHooks,
  port?: LanePort,
): Options {
  const { upgrader } = options
  const upgradeInbound: Upgrader['upgradeInbound'] = (connection, more) => {
    const { socket } = connection as SocketConnection
    socket?.once('data', (bytes: Uint8Array) => hooks?.takesSocket(bytes) === true && socket.destroy())
    const isLane = divertLane(connection, port)
    // The listener goes on counting the socket of a lane, and destroys it when it stops.
    return upgrader.upgradeInbound(coalesced(connection), more).catch((error: unknown) => {
      if (!isLane() || socket?.destroyed !== false) throw error
    })
  }
  const upgradeOutbound: Upgrader['upgradeOutbound'] = (connection, more) => {
    // Both ends of a punched socket have dialled. yamux takes its side from the direction, and they must differ.
    if (more.initiator === false) connection.direction = 'inbound'
    return upgrader.upgradeOutbound(coalesced(connection), more)
  }
  const wrapped = Object.assign(Object.create(upgrader), { upgradeInbound, upgradeOutbound }) as Upgrader
  return { ...options, upgrader: wrapped }
}

/** The internals of libp2p's socket connection, which its types do not expose. */
interface SocketConnection {
  socket?: Socket
  onData?: (bytes: Uint8Array) => void
  sendReset?: () => void
  sendData?: (data: Uint8ArrayList) => { sentBytes: number; canSendMore: boolean }
}

/**
 * Hands an inbound socket to the lanes if its first bytes are those of one. libp2p's handshake gets no bytes and keeps
 * waiting, so its limits and its timeout apply to the socket until the lane is authenticated.
 *
 * @returns a function that tells whether the socket has become a lane
 */
function divertLane(connection: MultiaddrConnection, port: LanePort | undefined): () => boolean {
  const inner = connection as SocketConnection
  const { socket } = inner
  let isLane = false
  inner.onData = (bytes) => {
    delete inner.onData
    if (socket === undefined || port?.lanes?.expects(socket, bytes) !== true)
      return (inner as SocketConnection).onData?.(bytes)
    socket.removeAllListeners('data').pause().unshift(bytes)
    return port.lanes.accept(socket, () => {
      isLane = true
      inner.sendReset = () => undefined
      socket.setTimeout(0)
      connection.abort(new Error('the socket is a lane'))
    })
  }
  return () => isLane
}

/** Holds what is written until this turn and its microtasks are over, unless a protocol releases it earlier. */
export function coalesced<Connection extends MultiaddrConnection>(connection: Connection): Connection {
  const inner = connection as SocketConnection
  const { socket, sendData } = inner
  if (socket === undefined || sendData === undefined) return connection
  let isHeld = false
  const release = (): void => {
    isHeld = false
    socket.uncork()
  }
  inner.sendData = (data) => {
    if (!isHeld) {
      isHeld = true
      socket.cork()
      holdWrite(release)
    }
    // Write all the data. libp2p would stop after 64 KiB, buffer the rest, and make one system call after another.
    let canSendMore = true
    for (const piece of data) canSendMore = socket.write(piece)
    return { sentBytes: data.byteLength, canSendMore }
  }
  return connection
}
