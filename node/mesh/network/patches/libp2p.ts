// libp2p dials a peer's addresses one after another, and redials peers that a site has left on purpose. Both queues are
// private.
// Related upstream: libp2p/js-libp2p#2090, libp2p/js-libp2p#2368
// Tests: test/integration/mesh/network/patches.test.ts, test/integration/mesh/network/internals.test.ts
import type {
  AbortOptions,
  ComponentLogger,
  Connection,
  Libp2p,
  Listener,
  PeerId,
  Transport,
  Upgrader,
} from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Gater } from '../types.ts'

/** A job of libp2p's dial queue. Later dials of the same peer join it and add their addresses. */
export interface DialJob {
  peerId?: PeerId | undefined
  multiaddrs: Set<string>
  onProgress?: ((event: { type: string }) => void) | undefined
}

export interface DialQueue {
  dialPeer(job: DialJob, signal: AbortSignal): Promise<Connection>
  /** Resolves names and applies the gater. Without addresses it reads the peer store, and then asks the DHT. */
  calculateMultiaddrs(
    peerId: PeerId | undefined,
    addresses: Set<string>,
    options: AbortOptions,
  ): Promise<{ multiaddr: Multiaddr }[]>
}

/** The private parts of libp2p that Kairos uses. */
interface Components {
  connectionManager: {
    dialQueue: DialQueue
    reconnectQueue: { maybeReconnect(peer: PeerId): Promise<void> }
    setMaxConnections(most: number): void
  }
  connectionGater: Gater
  logger: ComponentLogger
  upgrader: Upgrader
  transportManager: {
    getAddrs(): Multiaddr[]
    getListeners(): Listener[]
    getTransports(): Transport[]
    dial(address: Multiaddr, options: object): Promise<Connection>
  }
}

export function componentsOf(libp2p: Libp2p): Components {
  return (libp2p as unknown as { components: Components }).components
}

/** Gives a library its components with some of them replaced. libp2p fills them in as it goes, so they cannot be copied. */
export function replacing<T extends object>(target: T, own: object): T {
  return new Proxy(target, {
    get(inner, name) {
      if (Object.hasOwn(own, name)) return Reflect.get(own, name)
      const value: unknown = Reflect.get(inner, name)
      return typeof value === 'function' ? value.bind(inner) : value
    },
  })
}

/** Gives each job of the dial queue to `dial`, together with the queue's own methods. */
export function replaceDials(
  libp2p: Libp2p,
  dial: (library: DialQueue, job: DialJob, signal: AbortSignal) => Promise<Connection>,
): void {
  const queue = componentsOf(libp2p).connectionManager.dialQueue
  const library = { dialPeer: queue.dialPeer.bind(queue), calculateMultiaddrs: queue.calculateMultiaddrs.bind(queue) }
  queue.dialPeer = (job, signal) => dial(library, job, signal)
}

/** libp2p redials the peers that the DHT has tagged as near, which would undo each hang-up of a site. */
export function skipRedials(libp2p: Libp2p, isSkipped: (peerId: string) => boolean): void {
  const { reconnectQueue } = componentsOf(libp2p).connectionManager
  const redial = reconnectQueue.maybeReconnect.bind(reconnectQueue)
  reconnectQueue.maybeReconnect = async (peer) => (isSkipped(peer.toString()) ? undefined : redial(peer))
}

/** libp2p's own `getPeers` parses each id anew. Timers call it ten times a second, which takes a fifth of a core with 1000 peers. */
export function reusePeerIds(libp2p: Libp2p): void {
  libp2p.getPeers = () => [
    ...new Map(libp2p.getConnections().map(({ remotePeer }) => [remotePeer.toString(), remotePeer])).values(),
  ]
}
