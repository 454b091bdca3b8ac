import type { AbortOptions, Connection, Libp2p, PeerId, Transport } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'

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

/** The private parts of libp2p that this folder uses. test/integration/mesh/network/internals.test.ts guards them. */
interface Components {
  connectionManager: { dialQueue: DialQueue; setMaxConnections(most: number): void }
  transportManager: {
    getAddrs(): Multiaddr[]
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
