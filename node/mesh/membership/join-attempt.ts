import type { ConnectionEncrypter, Ed25519PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey, peerIdFromString } from '@libp2p/peer-id'
import { tcp } from '@libp2p/tcp'
import { webSockets } from '@libp2p/websockets'
import type { Multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import {
  joinHost,
  passOf,
  refusalFrom,
  type Joined,
  type JoinHostInit,
  type Ticket,
  type TpmEvidence,
} from '../../../protocols/admission/index.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { isRelayed, encrypterOf, MAX_STREAM_WINDOW_BYTES, patchedYamux } from '../network/index.ts'

const DIAL_TIMEOUT_MS = 15_000

export type Transport = 'noise' | 'tls'
export type Admitted = Joined & { transport: Transport }

export interface Joiner {
  privateKey: Ed25519PrivateKey
  name: string
  ticket: Ticket
  /** The encryption protocols that are offered, the preferred one first. The mesh speaks one of them. */
  transports: readonly Transport[]
  /** For a ticket that requires a TPM. */
  tpm?: JoiningTpm | undefined
}

export interface JoiningTpm {
  evidence: TpmEvidence
  answer(challenge: Uint8Array, signal: AbortSignal): Promise<Uint8Array>
}

/** @returns the address that is dialled first: the relay's for a circuit address */
export function firstHopOf(route: Multiaddr): Multiaddr {
  return isRelayed(route) ? route.decapsulate('/p2p-circuit') : route
}

/**
 * Redeems the ticket at one address. With a TPM, a first connection fetches the challenge.
 *
 * @throws {CodedError} the refusal, or else the error of the dial
 */
export async function attemptJoin(joiner: Joiner, route: Multiaddr, signal: AbortSignal): Promise<Admitted> {
  if (joiner.tpm === undefined) return showTicket(joiner, route, signal)
  const { evidence, answer } = joiner.tpm
  let challenge: Uint8Array | undefined
  const challenged = (bytes: Uint8Array) => void (challenge = bytes)
  try {
    return await showTicket(joiner, route, signal, { evidence, challenged })
  } catch (error) {
    if (challenge === undefined) throw error
    const proof = await answer(challenge, signal)
    return showTicket(joiner, route, signal, { evidence: { ...evidence, proof }, challenged })
  }
}

/**
 * Shows the ticket over a connection that carries nothing else. At a circuit address the relay is shown
 * only the pass. Each attempt has its own libp2p, because one instance would merge all dials to a peer into one queue.
 */
async function showTicket(
  joiner: Joiner,
  route: Multiaddr,
  signal: AbortSignal,
  tpm?: JoinHostInit['tpm'],
): Promise<Admitted> {
  const { privateKey, name, ticket, transports } = joiner
  const offers = await Promise.all(
    transports.map(async (transport) => {
      const { host, joined } = joinHost({ ticket, self: peerIdFromPrivateKey(privateKey), name, ...(tpm && { tpm }) })
      const encrypter = await encrypterOf(transport, isRelayed(route) ? { ...host, via: viaOf(ticket, route) } : host)
      return { transport, joined, encrypter: encrypter as (components: unknown) => ConnectionEncrypter }
    }),
  )
  const joined = (): Admitted | undefined => {
    const taken = offers.find((offer) => offer.joined() !== undefined)
    return taken && { ...taken.joined()!, transport: taken.transport }
  }
  const libp2p = await createLibp2p({
    privateKey,
    transports: [tcp(), webSockets()],
    connectionEncrypters: offers.map(({ encrypter }) => encrypter),
    streamMuxers: [patchedYamux({ streamOptions: { maxStreamWindowSize: MAX_STREAM_WINDOW_BYTES } })],
    // By default, libp2p in a browser dials neither private addresses nor WebSockets without TLS.
    connectionGater: { denyDialMultiaddr: () => false },
    connectionManager: { reconnectRetries: 0, addressDialTimeout: DIAL_TIMEOUT_MS, dialTimeout: DIAL_TIMEOUT_MS },
  })
  try {
    await libp2p.dial(firstHopOf(route), { signal: anySignal([signal, AbortSignal.timeout(DIAL_TIMEOUT_MS)]) })
  } catch (error) {
    // A dial through a relay always fails, because the connection ends with the exchange.
    if (joined() === undefined) throw refusalFrom(error) ?? error
  } finally {
    await libp2p.stop()
  }
  const membership = joined()
  if (membership === undefined)
    throw new CodedError('E_ADMISSION_MALFORMED', 'the peer sent no certificate for the ticket')
  return membership
}

function viaOf(ticket: Ticket, route: Multiaddr) {
  const pass = passOf(ticket)
  if (pass === undefined) {
    throw new CodedError('E_PASS_INVALID', 'the ticket carries no pass for a relay', {
      hint: 'use a direct address, or ask for a new ticket while the inviting node is connected to the relay',
    })
  }
  return { pass, to: peerIdFromString(route.getComponents().at(-1)!.value!) }
}
