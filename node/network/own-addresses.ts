import type { Libp2p } from '@libp2p/interface'
import { multiaddr, type Multiaddr } from '@multiformats/multiaddr'
import { isRelayed } from './address-range.ts'
import { scopeOf, withoutPeer } from './address-scope.ts'
import { MAX_ADDRESSES_PER_PEER } from './limits.ts'
import type { NetworkConfig } from './types.ts'

/** The part of libp2p that knows the bound sockets, which its types do not show. */
type WithTransports = { components: { transportManager: { getAddrs(): Multiaddr[] } } }

/**
 * The addresses that this node tells others. libp2p withholds the public address of an interface until strangers have
 * verified it, and a mesh has no strangers, so this list replaces libp2p's own.
 */
export class OwnAddresses {
  readonly #configured: Multiaddr[]
  #libp2p: Libp2p | undefined

  constructor(config: Pick<NetworkConfig, 'announce'>) {
    this.#configured = config.announce.map((address) => withoutPeer(multiaddr(address)))
  }

  attach(libp2p: Libp2p): void {
    this.#libp2p = libp2p
  }

  /** Best first, each with this node's peer id at its end. */
  all(): Multiaddr[] {
    const libp2p = this.#libp2p
    if (libp2p === undefined) return []
    const listening = (libp2p as unknown as WithTransports).components.transportManager.getAddrs()
    const direct = this.#configured.length > 0 ? this.#configured : listening.filter((address) => !isRelayed(address))
    return [...direct, ...listening.filter(isRelayed)]
      .toSorted((a, b) => rankOf(a) - rankOf(b))
      .slice(0, MAX_ADDRESSES_PER_PEER)
      .map((address) => address.encapsulate(`/p2p/${libp2p.peerId}`))
  }
}

function rankOf(address: Multiaddr): number {
  return 2 * ['internet', 'lan', 'machine'].indexOf(scopeOf(address)) + Number(isRelayed(address))
}
