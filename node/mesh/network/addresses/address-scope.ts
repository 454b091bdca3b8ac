import { isIP } from 'node:net'
import { multiaddr, type Multiaddr } from '@multiformats/multiaddr'
import { AddressRanges, hostOf, isRelayed, LOOPBACK_RANGES } from './address-range.ts'

/** Who can dial an address: anybody, the hosts of one private network, or the programs of one machine. */
export type Scope = 'internet' | 'lan' | 'machine'

const LOOPBACK = new AddressRanges(LOOPBACK_RANGES)
/** RFC 1918, carrier-grade NAT (which Tailscale also uses), DS-Lite, link-local and unique local addresses. */
const PRIVATE = new AddressRanges([
  '10.0.0.0/8',
  '172.16.0.0/12',
  '192.168.0.0/16',
  '100.64.0.0/10',
  '192.0.0.0/24',
  '169.254.0.0/16',
  'fc00::/7',
  'fe80::/10',
])

export function scopeOfHost(host: string): Scope {
  if (LOOPBACK.has(host) || host === 'localhost') return 'machine'
  return PRIVATE.has(host) ? 'lan' : 'internet'
}

/** A circuit address has the scope of its relay. A DNS name is assumed to be public. */
export function scopeOf(address: Multiaddr): Scope {
  const direct = isRelayed(address) ? address.decapsulate('/p2p-circuit') : address
  return scopeOfHost(hostOf(direct) ?? direct.getComponents()[0]?.value ?? '')
}

/** The address without the peer id at its end. The id of a relay stays. */
export function withoutPeer(address: Multiaddr): Multiaddr {
  const last = address.getComponents().at(-1)
  return last?.name === 'p2p' ? address.decapsulate(`/p2p/${last.value}`) : address
}

/** @returns the port of a plain TCP address; undefined for a WebSocket or a circuit */
export function tcpPortOf(address: Multiaddr): number | undefined {
  const last = withoutPeer(address).getComponents().at(-1)
  return last?.name === 'tcp' ? Number(last.value) : undefined
}

export function tcpAddress(host: string, port: number): Multiaddr {
  return multiaddr(`/ip${isIP(host)}/${host}/tcp/${port}`)
}

/** @returns the peer id of the relay in a circuit address */
export function relayIdOf(address: Multiaddr): string | undefined {
  return isRelayed(address) ? address.getComponents().find(({ name }) => name === 'p2p')?.value : undefined
}
