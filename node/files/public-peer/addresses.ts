import type { Multiaddr } from '@multiformats/multiaddr'
import { hostOf, scopeOf, type Scope } from '../../mesh/network/index.ts'

/** From the narrowest to the widest. */
const SCOPES: readonly Scope[] = ['machine', 'lan', 'internet']
/** A connection to these addresses reaches this machine. */
const UNSPECIFIED = /^(0\.[\d.]+|::)$/

/** Each name begins with a dot, so that it ends with the names of the domains above it. */
const nameIn = (address: Multiaddr): string => `.${address.getComponents()[0]?.value}`.toLowerCase()

const widthOf = (address: Multiaddr): number =>
  UNSPECIFIED.test(hostOf(address) ?? '') ? 0 : SCOPES.indexOf(scopeOf(address))

/**
 * Strangers name the addresses that a DHT client dials, and read those that it announces. The bootstrap peers tell where
 * the DHT is: if all of them are on the internet, private addresses are neither dialled nor announced.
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

  /** A host name could lead to any address, so only names within the domains of the bootstrap peers are dialled. */
  mayDial(address: Multiaddr): boolean {
    if (!this.isInScope(address)) return false
    return hostOf(address) !== undefined || this.#domains.some((domain) => nameIn(address).endsWith(domain))
  }
}
