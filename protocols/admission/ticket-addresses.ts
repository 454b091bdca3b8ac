import { base32 } from 'multiformats/bases/base32'
import type { Pass, Ticket } from './types.ts'

/**
 * Released nodes refuse a ticket with an unknown field, so the signature of the pass travels among the addresses. It is
 * written as a multiaddr that they can parse and that none of their transports dials.
 */
const PASS_PREFIX = '/memory/pass-'
const PASS_ENTRY = /^\/memory\/pass-([a-z2-7]{103})$/

/** @returns the entry of `Ticket.addresses` that carries the pass */
export function passEntry({ signature }: Pass): string {
  return PASS_PREFIX + base32.baseEncode(signature)
}

/** @returns the pass that the ticket carries, if it has one */
export function passOf({ mesh, issuer, expires, addresses }: Ticket): Pass | undefined {
  const text = addresses.map((entry) => PASS_ENTRY.exec(entry)?.[1]).find((found) => found !== undefined)
  return text === undefined ? undefined : { mesh, issuer, expires, signature: base32.baseDecode(text) }
}

/** @returns where the ticket can be redeemed. Each address ends in the peer id of the node that redeems it. */
export function routesOf({ issuer, addresses }: Pick<Ticket, 'issuer' | 'addresses'>): string[] {
  return addresses
    .filter((entry) => !entry.startsWith(PASS_PREFIX))
    .map((entry) => (/\/p2p\/[^/]+$/.test(entry) ? entry : `${entry}/p2p/${issuer}`))
}
