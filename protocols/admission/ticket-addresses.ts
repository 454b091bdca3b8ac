import { base32 } from 'multiformats/bases/base32'
import type { Pass, Ticket } from './types.ts'

/**
 * The format of tickets admits no further field, so the signature of the pass travels among the addresses. It is
 * written as a multiaddr that they can parse and that none of their transports dials.
 */
const PASS_PREFIX = '/memory/pass-'
const PASS_ENTRY = /^\/memory\/pass-([a-z2-7]{103})$/
/** A checkpoint travels under the same prefix, so that no node takes it for a route. */
const CHECKPOINT_ENTRY = /^\/memory\/pass-at-([1-9]\d{0,14})-(b[a-z2-7]{58})$/

/** The entry of `Ticket.addresses` that admits full nodes as members that sleep. */
export const SLEEPER_ENTRY = `${PASS_PREFIX}sleeps`

export function isForSleeper({ addresses }: Pick<Ticket, 'addresses'>): boolean {
  return addresses.includes(SLEEPER_ENTRY)
}

/** @returns the entry of `Ticket.addresses` that carries this `HEIGHT:CID` */
export function checkpointEntry(checkpoint: string): string {
  return `${PASS_PREFIX}at-${checkpoint.replace(':', '-')}`
}

/** @returns the `HEIGHT:CID` that the ticket carries, if it has one */
export function checkpointOf({ addresses }: Pick<Ticket, 'addresses'>): string | undefined {
  return addresses.find((entry) => CHECKPOINT_ENTRY.test(entry))?.replace(CHECKPOINT_ENTRY, '$1:$2')
}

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
