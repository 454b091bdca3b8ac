import type { Libp2p } from '@libp2p/interface'
import { multiaddr, type Multiaddr } from '@multiformats/multiaddr'
import { isRelayed } from '../addresses/address-range.ts'
import { scopeOf, withoutPeer } from '../addresses/address-scope.ts'
import { divideByNetwork, readInterfaces } from '../addresses/interfaces.ts'
import { MAX_ADDRESSES_PER_PEER } from '../limits.ts'
import { componentsOf } from '../patches/libp2p.ts'

/** A host with many interfaces must leave room for its circuit addresses. */
const MAX_DIRECT_ADDRESSES = MAX_ADDRESSES_PER_PEER - 4

/** What the node has found out about itself while it runs. */
export interface ObservedReachability {
  isHidden: boolean
  /** Addresses at which a member has dialled this node back. */
  confirmed: Multiaddr[]
  /** Addresses that the router has mapped. */
  mapped: Multiaddr[]
  circuits: Multiaddr[]
}

/**
 * The addresses that this node tells others. libp2p withholds the public address of an interface until strangers have
 * verified it, and a mesh has no strangers, so this list replaces libp2p's own.
 */
export class OwnAddresses {
  /** From `network.announce`. */
  readonly configured: Multiaddr[]
  learnt: ObservedReachability = { isHidden: false, confirmed: [], mapped: [], circuits: [] }
  #libp2p: Libp2p | undefined
  /** libp2p asks for the addresses often, and the interfaces are read only when those have changed. */
  #chosen: { key: string; addresses: Multiaddr[] } | undefined

  constructor(announce: string[]) {
    this.configured = announce.map((address) => withoutPeer(multiaddr(address)))
  }

  attach(libp2p: Libp2p): void {
    this.#libp2p = libp2p
  }

  /** The addresses of the bound sockets, one for each interface. */
  listening(): Multiaddr[] {
    return this.#bound().filter((address) => !isRelayed(address))
  }

  /** Best first, each with this node's peer id at its end. */
  all(): Multiaddr[] {
    const { confirmed, mapped, circuits } = this.learnt
    const bound = this.#bound()
    const found = [...confirmed, ...mapped, ...bound.filter((address) => !isRelayed(address))]
    const direct = this.#choose(this.#ranked(this.configured.length > 0 ? this.configured : found))
    return this.#ranked([...direct, ...circuits, ...bound.filter(isRelayed)])
      .slice(0, MAX_ADDRESSES_PER_PEER)
      .map((address) => address.encapsulate(`/p2p/${this.#libp2p?.peerId}`))
  }

  /** A host with too many addresses gives up those of its container bridges first, and keeps one for each other network. */
  #choose(addresses: Multiaddr[]): Multiaddr[] {
    if (addresses.length <= MAX_DIRECT_ADDRESSES) return addresses
    const key = addresses.join()
    if (this.#chosen?.key !== key) {
      const { first, spare } = divideByNetwork(addresses, readInterfaces())
      this.#chosen = { key, addresses: [...first, ...spare].slice(0, MAX_DIRECT_ADDRESSES) }
    }
    return this.#chosen.addresses
  }

  #bound(): Multiaddr[] {
    return this.#libp2p === undefined ? [] : componentsOf(this.#libp2p).transportManager.getAddrs()
  }

  #ranked(addresses: Multiaddr[]): Multiaddr[] {
    const rankOf = (address: Multiaddr): number =>
      2 * ['internet', 'lan', 'machine'].indexOf(scopeOf(address)) + Number(isRelayed(address) !== this.learnt.isHidden)
    const distinct = new Map(addresses.map((address) => [address.toString(), address]))
    return [...distinct.values()].sort((a, b) => rankOf(a) - rankOf(b))
  }
}
