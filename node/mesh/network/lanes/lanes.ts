import type { Socket } from 'node:net'
import type { Connection, Libp2p, PeerId, Stream } from '@libp2p/interface'
import { BLOCKS_PROTOCOL } from '../../../../protocols/blocks/constants.ts'
import { LANE_PROTOCOLS, MAX_LANES, RETRY_MS } from '../../../../protocols/lane/constants.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { bestConnection, openStream } from '../../../../protocols/shared/open-stream.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import { tcpPortOf } from '../addresses/address-scope.ts'
import { partsOf } from '../patches/connection-parts.ts'
import { slackMsOf } from '../patches/yamux.ts'
import { URGENT_PROTOCOLS } from '../transport/muxer.ts'
import { dialLane, LaneListener } from './handshakes.ts'
import { LaneStream, type LaneEvents, type LaneSource } from './lane-stream.ts'
import { Lane } from './lane.ts'
import { lanePortOf, type LanePort } from './port.ts'

type Open = ConstructorParameters<typeof Lane>[0]

/** Returns the lanes of a node's network, or undefined for a libp2p that somebody else has assembled. */
export function createLanes(libp2p: Libp2p, maxLanes = MAX_LANES): Lanes | undefined {
  const port = lanePortOf(libp2p)
  return port && new Lanes(libp2p, port, maxLanes)
}

/** Gives streams of blocks a lane where their connection allows one (protocols/lane/spec.md). */
export class Lanes {
  readonly protocols = LANE_PROTOCOLS
  readonly #libp2p: Libp2p
  readonly #port: LanePort
  readonly #maxLanes: number
  readonly #listener = new LaneListener()
  readonly #open = new Set<Lane>()
  /** The time until which a connection gets no lane. It is infinite if the peer does not know the protocol. */
  readonly #barredUntil = new WeakMap<Connection, number>()
  #offers = 0
  #suspensions = 0

  constructor(libp2p: Libp2p, port: LanePort, maxLanes: number) {
    this.#maxLanes = maxLanes
    this.#libp2p = libp2p
    this.#port = port
    port.lanes = {
      count: () => this.#open.size,
      expects: (socket, firstBytes) => this.#listener.expects(socket, firstBytes),
      accept: (socket, admit) => this.#listener.accept(socket, admit),
      suspend: () => {
        this.#suspensions++
        for (const lane of this.#open) lane.close(new CodedError('E_STREAM_CLOSED', 'lanes are suspended'))
        return () => void this.#suspensions--
      },
    }
  }

  /** Opens a stream of blocks, and dials if there is no connection. */
  async open(peer: PeerId, signal: AbortSignal): Promise<Stream> {
    const connection = bestConnection(this.#libp2p, peer) ?? (await this.#libp2p.dial(peer, { signal }))
    if (remoteOf(connection) === undefined || this.#isBarred(connection))
      return openStream(this.#libp2p, peer, BLOCKS_PROTOCOL, { signal })
    const stream = await connection.newStream([...LANE_PROTOCOLS, BLOCKS_PROTOCOL], { signal })
    if (LANE_PROTOCOLS.includes(stream.protocol)) return this.wrap(stream, connection)
    this.#barredUntil.set(connection, Infinity)
    return stream
  }

  /** @param stream - must have the protocol of lanes */
  wrap(stream: Stream, connection: Connection): Stream {
    const wrapped = new LaneStream(stream, this.#sourceOf(connection))
    const abort = (): void => wrapped.abort(new CodedError('E_STREAM_CLOSED', 'the connection was closed'))
    connection.addEventListener('close', abort)
    wrapped.addEventListener('close', () => connection.removeEventListener('close', abort))
    return wrapped
  }

  #sourceOf(connection: Connection): LaneSource {
    const remote = (): ReturnType<typeof remoteOf> => (this.#hasRoomOn(connection) ? remoteOf(connection) : undefined)
    if (connection.direction === 'outbound')
      return {
        dial: (offer, events) => {
          const to = remote()
          return to && this.#begin(connection, events, (onData) => dialLane(to, offer, onData))
        },
      }
    return {
      offer: (events, signal) => {
        const from = remote()
        if (from === undefined) return undefined
        const { offer, lane } = this.#listener.offer(from.host, signal)
        this.#offers++
        const begin = (socket: Socket | undefined): Lane | undefined => {
          this.#offers--
          if (socket === undefined && !signal.aborted) this.#bar(connection)
          if (this.#suspensions > 0) return void socket?.destroy()
          return socket && this.#begin(connection, events, (onData) => socket.on('data', onData))
        }
        return { offer, lane: lane.then(begin) }
      },
    }
  }

  #begin(connection: Connection, events: LaneEvents, open: Open): Lane {
    const traffic = this.#port.traffic.of(connection.remotePeer.toString()) ?? { receivedBytes: 0, sentBytes: 0 }
    const lane: Lane = new Lane(open, {
      ...events,
      findLimit: (direction) => this.#port.limits.find(direction, () => connection.remoteAddr),
      slackMs: () => slackMsOf(connection.streams, URGENT_PROTOCOLS),
      sent: (bytes) => void (traffic.sentBytes += bytes),
      received(bytes) {
        Object.assign(traffic, { receivedBytes: traffic.receivedBytes + bytes, heardAt: machineTime() })
        events.onData()
      },
      onClose: (error, isBroken) => {
        this.#open.delete(lane)
        if (isBroken) this.#bar(connection)
        events.onClose(error, isBroken)
      },
    })
    this.#open.add(lane)
    return lane
  }

  #hasRoomOn(connection: Connection): boolean {
    return this.#suspensions === 0 && this.#open.size + this.#offers < this.#maxLanes && !this.#isBarred(connection)
  }

  #isBarred(connection: Connection): boolean {
    return (this.#barredUntil.get(connection) ?? 0) > performance.now()
  }

  #bar(connection: Connection): void {
    this.#barredUntil.set(connection, performance.now() + RETRY_MS)
  }
}

/** Returns the other end of a direct TCP connection. */
function remoteOf(connection: Connection): { host: string; port: number } | undefined {
  const { remoteAddress: host, remotePort: port } = partsOf(connection).maConn?.socket ?? {}
  const isTcp = connection.direct && tcpPortOf(connection.remoteAddr) !== undefined
  return isTcp && host !== undefined && port !== undefined ? { host, port } : undefined
}
