import type { Multiaddr } from '@multiformats/multiaddr'
import { hostOf, scopeOf, type Scope } from '../../mesh/network/index.ts'

/** From the narrowest to the widest. */
const SCOPES: readonly Scope[] = ['machine', 'lan', 'internet']
/** A connection to these addresses reaches this machine. */
const UNSPECIFIED = /^(0\.[\d.]+|::)$/

const peerIn = (address: Multiaddr): string | undefined =>
  address.getComponents().findLast(({ name }) => name === 'p2p')?.value

const widthOf = (address: Multiaddr): number =>
  UNSPECIFIED.test(hostOf(address) ?? '') ? 0 : SCOPES.indexOf(scopeOf(address))

/**
 * Strangers name the addresses that a DHT client dials, and read those that it announces. The bootstrap peers tell where
 * the DHT is: if all of them are on the internet, private addresses are neither dialled nor announced.
 */
export class AddressRules {
  readonly #bootstrapIds: ReadonlySet<string | undefined>
  readonly #narrowest: number

  constructor(bootstrap: readonly Multiaddr[]) {
    this.#bootstrapIds = new Set(bootstrap.map(peerIn))
    this.#narrowest = bootstrap.length === 0 ? 0 : Math.min(...bootstrap.map(widthOf))
  }

  /** Whether the peers of the DHT can use this address. */
  isInScope(address: Multiaddr): boolean {
    return widthOf(address) >= this.#narrowest
  }

  /** A host name could lead to any address, so only bootstrap peers are dialled by name. */
  mayDial(address: Multiaddr): boolean {
    return this.isInScope(address) && (hostOf(address) !== undefined || this.#bootstrapIds.has(peerIn(address)))
  }
}
