import { multiaddr } from '@multiformats/multiaddr'
import { MAX_ADDRESS_CHARS, MAX_TICKET_ADDRESSES } from '../../../protocols/admission/index.ts'
import { scopeOf, type Scope, type Reachability } from '../network/index.ts'

/** A ticket names at most this many other members. */
export const MAX_HELPERS = 3
/** Widest first. */
const SCOPES: readonly Scope[] = ['internet', 'lan', 'machine']

/** A connected member through which a joiner can join. */
export interface Helper {
  peerId: string
  /** A redeemer takes the ticket itself. A relay forwards the joiner to the issuer. */
  kind: 'redeemer' | 'relay'
  /** Direct addresses without a peer id, best first. */
  addresses: string[]
}

export interface RouteChoice {
  /** The entries of the ticket (protocols/admission/spec.md, "Tickets"). */
  addresses: string[]
  /** Who can use the best of them. It is undefined if there are none. */
  scope: Scope | undefined
}

export const scopeOfText = (address: string): Scope => scopeOf(multiaddr(address))

/** @returns a smaller number for a wider scope */
export const rankOf = (scope: Scope | undefined): number => (scope === undefined ? 3 : SCOPES.indexOf(scope))

export function widestScope(addresses: readonly string[]): Scope | undefined {
  const scopes = addresses.map(scopeOfText)
  return SCOPES.find((scope) => scopes.includes(scope))
}

/**
 * Chooses the addresses of a ticket. The issuer and its helpers take turns, so that a host with many interfaces does not
 * crowd out the others.
 *
 * @param own - the issuer's direct addresses without a peer id, best first
 * @param helpers - best first
 * @param spare - further addresses of the issuer, such as those of container bridges, which get only the room that is left
 */
export function chooseRoutes(
  own: string[],
  reachability: Reachability,
  helpers: Helper[],
  spare: string[] = [],
): RouteChoice {
  const isLocal = [own, spare, ...helpers.map(({ addresses }) => addresses)].flat().every(isLoopback)
  if (isLocal && own.length > 0) return { addresses: own.slice(0, MAX_TICKET_ADDRESSES), scope: 'machine' }
  const usable = (addresses: string[], suffix: string): string[] =>
    mixFamilies(addresses.filter((address) => isLocal || !isLoopback(address)))
      .map((address) => address + suffix)
      .filter((entry) => entry.length <= MAX_ADDRESS_CHARS)
  const ofIssuer = usable(own, '')
  // Even a public issuer names relays: its router may have closed the port, or a joiner may lack its address family.
  const ofHelpers = helpers
    .filter(
      ({ kind, addresses }) => kind === 'redeemer' || ofIssuer.length === 0 || widestScope(addresses) === 'internet',
    )
    .map(({ peerId, kind, addresses }) => usable(addresses, `/p2p/${peerId}${kind === 'relay' ? '/p2p-circuit' : ''}`))
    .filter((entries) => entries.length > 0)
    .toSorted((a, b) => rankOf(widestScope(a)) - rankOf(widestScope(b)))
    .slice(0, MAX_HELPERS)
  const all = [...takeTurns([ofIssuer, ...ofHelpers]), ...spare.flatMap((address) => usable([address], ''))]
  // The pass takes the place of one address.
  const addresses = all.slice(0, MAX_TICKET_ADDRESSES - Number(all.some((entry) => entry.endsWith('/p2p-circuit'))))
  // A firewall may hide a public address. It stays in the ticket, because neighbours can dial it, but promises no more.
  const widest = widestScope(ofIssuer) ?? (spare.length > 0 ? 'machine' : undefined)
  const ownScope = reachability === 'hidden' && widest === 'internet' ? 'lan' : widest
  const helperScope = widestScope(ofHelpers.flat())
  return { addresses, scope: rankOf(ownScope) <= rankOf(helperScope) ? ownScope : helperScope }
}

function isLoopback(address: string): boolean {
  return scopeOfText(address) === 'machine'
}

/** Sorts by scope. Within a scope IPv4 and IPv6 alternate, so that a short list keeps both. */
export function mixFamilies(addresses: string[]): string[] {
  return SCOPES.flatMap((scope) => {
    const ofScope = [...new Set(addresses)].filter((address) => scopeOfText(address) === scope)
    return takeTurns([...Map.groupBy(ofScope, (address) => /^\/(ip6|dns6)/.test(address)).values()])
  })
}

export function takeTurns(lists: string[][]): string[] {
  const rounds = Math.max(0, ...lists.map((list) => list.length))
  return Array.from({ length: rounds }, (_, round) => lists.flatMap((list) => list[round] ?? [])).flat()
}
