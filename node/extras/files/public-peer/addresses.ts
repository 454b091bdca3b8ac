import type { Multiaddr } from '@multiformats/multiaddr'
import { hostOf, isPublicAddress, scopeOf } from '../../../mesh/network/index.ts'

/** A reserved range is not public, but a laboratory may run a DHT in one. */
const WIDTH = { machine: 0, lan: 1, reserved: 2, internet: 3 }
/** A connection to these addresses reaches this machine. */
const UNSPECIFIED = /^(0\.[\d.]+|::)$/

/** Each name begins with a dot, so that it ends with the names of the domains above it. */
const nameIn = (address: Multiaddr): string => `.${address.getComponents()[0]?.value}`.toLowerCase()

function widthOf(address: Multiaddr): number {
  const [host, scope] = [hostOf(address), scopeOf(address)]
  if (UNSPECIFIED.test(host ?? '')) return WIDTH.machine
  return scope === 'internet' && host !== undefined && !isPublicAddress(host) ? WIDTH.reserved : WIDTH[scope]
}

/**
 * Strangers name the addresses that a DHT client dials, and read those that it announces. The bootstrap peers tell where
 * the DHT is: if all of them are on the internet, private and reserved addresses are neither dialled nor announced.
 */
export class AddressRules {
  readonly #domains: readonly string[]
  readonly #narrowest: number

  constructor(bootstrap: readonly Multiaddr[]) {
    this.#domains = bootstrap.filter((one) => hostOf(one) === undefined).map(nameIn)
    this.#narrowest = bootstrap.length === 0 ? 0 : Math.min(...bootstrap.map(widthOf))
  }

  /** Whether the peers of the DHT can use this address. */
  isInScope(address: Multiaddr): boolean {
    return widthOf(address) >= this.#narrowest
  }

  /** The operator may announce a private address, because the name of a bootstrap peer can lead to a private network. */
  mayAnnounce(configured: Multiaddr): boolean {
    return this.isInScope(configured) || widthOf(configured) !== WIDTH.reserved
  }

  /** A host name could lead to any address, so only names within the domains of the bootstrap peers are dialled. */
  mayDial(address: Multiaddr): boolean {
    if (!this.isInScope(address)) return false
    return hostOf(address) !== undefined || this.#domains.some((domain) => nameIn(address).endsWith(domain))
  }
}
