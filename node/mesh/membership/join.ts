import type { Ed25519PrivateKey } from '@libp2p/interface'
import { multiaddr, type Multiaddr } from '@multiformats/multiaddr'
import { parseTicket, routesOf, type Ticket } from '../../../protocols/admission/index.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { rest } from '../../../protocols/shared/pause.ts'
import { IS_MAC } from '../../base/system/system.ts'
import { isRelayed, scopeOf, withoutPeer } from '../network/index.ts'
import { attemptJoin, firstHopOf, type Admitted, type Joiner, type JoiningTpm } from './join-attempt.ts'
import { SERVER_LISTEN } from './listen-addresses.ts'
import { rankOf, widestScope } from './ticket-routes.ts'

/** The next address is tried as well if the last one has not answered in this time. Hidden hosts never answer. */
const NEXT_ATTEMPT_MS = 1_000
/** A handshake that was broken off is repeated for this long, after random pauses of up to half of it. */
const REPEAT_MS = 4_000
/** Another node may answer differently, so any other refusal is reported in preference to these. */
const ELSEWHERE: ReadonlySet<string> = new Set([
  'E_ADMISSION_TIMEOUT',
  'E_ADMISSION_UNAVAILABLE',
  'E_CERT_DEPTH',
  'E_MESH_MISMATCH',
  'E_PASS_BUSY',
  'E_PASS_INVALID',
  'E_PASS_NO_ROUTE',
  'E_TICKET_MESH',
  'E_TICKET_NOT_ISSUER',
])
/** The whole cell gives the same answer, so no other address needs to be tried. */
const FINAL: ReadonlySet<string> = new Set(['E_NAME_TAKEN', 'E_TICKET_EXPIRED', 'E_TICKET_USED'])

export interface RedeemInit {
  privateKey: Ed25519PrivateKey
  /** Name of this node, kept in its certificate. */
  name: string
  /** The text that `kairos invite` printed. */
  ticket: string
  transports: Joiner['transports']
  /** Full nodes of the issuer's cell that are asked instead of those that the ticket names. */
  at: readonly Multiaddr[]
  tpm?: JoiningTpm | undefined
  signal: AbortSignal
}

type Outcome = { route: Multiaddr; joined: Admitted } | { route: Multiaddr; error: unknown }

/**
 * Trades a ticket for a certificate at its issuer or at a full node of its cell. The same key always gets the same
 * certificate, so neither a crash nor two attempts at once waste a use.
 *
 * @returns what a member keeps, and the addresses that the new node should dial when it starts
 * @throws {CodedError} the refusal with its own code, E_TICKET_ALTERED for a text that is no ticket, E_ISSUER_UNREACHABLE
 *   when no address answers
 */
export async function redeemTicket(init: RedeemInit): Promise<Admitted & { bootstrap: string[] }> {
  const ticket = parseTicket(init.ticket)
  const ofTicket = parsedRoutes(ticket)
  // Only keys that the user or the ticket named are shown the ticket.
  const routes = init.at.length === 0 ? ofTicket : init.at
  const outcomes = await tryRoutes({ ...init, ticket }, routes, init.signal)
  const success = outcomes.find((outcome) => 'joined' in outcome)
  if (success !== undefined)
    return {
      ...success.joined,
      bootstrap: bootstrapOf(success.route, [...ofTicket, ...parsed(success.joined.hints?.addresses ?? [])]),
    }
  init.signal.throwIfAborted()
  const failures = outcomes.filter((outcome) => 'error' in outcome)
  const refusals = failures.flatMap(({ route, error }) => {
    if (!(error instanceof CodedError)) return []
    return init.at.length > 1 || isRelayed(route) ? ofAddress(firstHopOf(route), error) : error
  })
  throw refusals.find(({ code }) => !ELSEWHERE.has(code)) ?? refusals[0] ?? unreachable(failures[0]?.error, routes)
}

/** @returns whether the joining stays on this machine */
export function isLoopbackOnly(ticket: Ticket, at: readonly Multiaddr[]): boolean {
  return (at.length === 0 ? parsedRoutes(ticket) : at).every((route) => scopeOf(route) === 'machine')
}

/** @returns the addresses of a ticket in the order in which they are tried: the widest scope first, relays last in it */
function parsedRoutes(ticket: Ticket): Multiaddr[] {
  const orderOf = (route: Multiaddr): number => 2 * rankOf(scopeOf(route)) + Number(isRelayed(route))
  return parsed(routesOf(ticket)).toSorted((a, b) => orderOf(a) - orderOf(b))
}

function parsed(addresses: readonly string[]): Multiaddr[] {
  return addresses.flatMap((address) => {
    try {
      // The configuration separates addresses by commas.
      return address.includes(',') ? [] : [multiaddr(address)]
    } catch {
      // A later release may name a transport that this one does not know.
      return []
    }
  })
}

/** Starts one attempt after the other, without waiting long for any, until one of them settles the matter. */
async function tryRoutes(joiner: Joiner, routes: readonly Multiaddr[], cancelled: AbortSignal): Promise<Outcome[]> {
  const settled = new AbortController()
  const signal = anySignal([cancelled, settled.signal])
  const attempt = async (route: Multiaddr): Promise<Outcome> => {
    try {
      const joined = await joinPatiently(joiner, route, signal)
      settled.abort()
      return { route, joined }
    } catch (error) {
      // A relay could have made up the refusal.
      if (error instanceof CodedError && FINAL.has(error.code) && !isRelayed(route)) settled.abort()
      return { route, error }
    }
  }
  const attempts: Promise<Outcome>[] = []
  for (const route of routes) {
    if (signal.aborted) break
    attempts.push(attempt(route))
    const late = Promise.withResolvers<void>()
    const timer = setTimeout(late.resolve, NEXT_ATTEMPT_MS)
    await Promise.race([attempts.at(-1), late.promise])
    clearTimeout(timer)
  }
  return Promise.all(attempts)
}

/** A node breaks off handshakes if too many come from one address, as when several machines behind a router join at once. */
async function joinPatiently(joiner: Joiner, route: Multiaddr, signal: AbortSignal): Promise<Admitted> {
  const until = performance.now() + REPEAT_MS
  for (;;) {
    try {
      return await attemptJoin(joiner, route, signal)
    } catch (error) {
      if (!(error instanceof Error) || error.name !== 'EncryptionFailedError' || performance.now() > until) throw error
      await rest((Math.random() * REPEAT_MS) / 2, signal)
      if (signal.aborted) throw error
    }
  }
}

/** A node leaves out the addresses of a narrower scope than the one it joined at, because they are somebody else's. */
function bootstrapOf(used: Multiaddr, others: Multiaddr[]): string[] {
  const kept = [used, ...others.filter((route) => rankOf(scopeOf(route)) <= rankOf(scopeOf(used)))]
  return [...new Set(kept.flatMap((route) => [firstHopOf(route), route]).map(String))]
}

function ofAddress(address: Multiaddr, { code, message, hint, cause }: CodedError): CodedError {
  return new CodedError(code, `${address}: ${message}`, { hint, cause })
}

const REMEDIES = {
  machine:
    'These are loopback addresses, which work only on the machine that made the ticket. If that is another machine, ' +
    `set network.listen there to ${SERVER_LISTEN}, restart its node and make a new ticket.`,
  lan:
    'These are private addresses, which work only on the LAN or VPN of the node that made the ticket. To join from ' +
    'elsewhere, the mesh needs a node with a public address; running doctor on the inviting node explains how to get one.' +
    (IS_MAC ? ' Allow the terminal or the application under Privacy & Security > Local Network.' : ''),
  internet: 'A firewall in front of it must let its TCP port through.',
}

function unreachable(cause: unknown, routes: readonly Multiaddr[]): CodedError {
  const dialled = routes.map(firstHopOf).map(String)
  const shown = [...new Set(routes.map((route) => withoutPeer(firstHopOf(route)).toString()))]
  const where = routes.length === 0 ? 'the ticket names no address' : `nobody answers at ${shown.join(' or ')}`
  const scope = widestScope(dialled)
  return new CodedError('E_ISSUER_UNREACHABLE', where, {
    hint:
      `the node that issued the ticket must be running and reachable. ${scope === undefined ? '' : `${REMEDIES[scope]} `}` +
      'You can also ask another full node of its cell that may invite, with `--at ADDRESS/p2p/PEER`. ' +
      'The ticket is not used up',
    cause,
  })
}
