import type { Libp2p, Stream } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import {
  JOINER_PROTOCOL,
  isPassSigned,
  MAX_TICKET_SECONDS,
  refuse,
  type ForwardRequest,
  type Member,
  type Pass,
} from '../../../protocols/admission/index.ts'
import { TokenBuckets } from '../../../protocols/shared/token-bucket.ts'
import type { Membership } from './membership.ts'

/** Joiners that are forwarded at the same time. The limit per cell holds however many passes its members sign. */
export const MAX_JOINERS = { pass: 4, cell: 8, all: 32 }
/** How often joiners are forwarded. */
export const JOINER_RATES = { pass: { ratePerSecond: 0.5, burst: 10 }, cell: { ratePerSecond: 2, burst: 20 } }
const MAX_TRACKED_KEYS = 1024
/** The issuer's clock may be a little ahead. */
const MAX_AHEAD_MS = (MAX_TICKET_SECONDS + 86_400) * 1000

export interface JoinerRelayInit {
  libp2p: Pick<Libp2p, 'getConnections'>
  membership: Pick<Membership, 'meshId' | 'member'>
  /** Unix milliseconds. */
  now(): number
}

/** Decides whether the holder of a pass is forwarded to a hidden member (protocols/admission/spec.md, "Passes"). */
export class JoinerRelay {
  readonly #init: JoinerRelayInit
  readonly #rates = new TokenBuckets(MAX_TRACKED_KEYS)
  readonly #joiners = new Set<{ pass: string; cell: string }>()

  constructor(init: JoinerRelayInit) {
    this.#init = init
  }

  /**
   * Opens a stream to the member over a connection that exists. A joiner never makes this node dial.
   *
   * @throws {CodedError} E_PASS_INVALID, E_TICKET_EXPIRED, E_PASS_BUSY, E_PASS_NO_ROUTE
   */
  async forward({ pass, to }: ForwardRequest, signal: AbortSignal): Promise<Stream> {
    const { cell } = this.#issuerOf(pass)
    const leave = this.#enter({ pass: pass.signature.toBase64(), cell })
    try {
      const stream = await this.#open(to, cell, signal)
      stream.addEventListener('close', leave, { once: true })
      return stream
    } catch {
      leave()
      // Every failure gets the same answer, so that a joiner learns nothing about other cells.
      throw refuse('E_PASS_NO_ROUTE')
    }
  }

  #issuerOf(pass: Pass): Member {
    const { membership, now } = this.#init
    const issuer = pass.mesh === membership.meshId ? membership.member(pass.issuer) : undefined
    // Only the issuer's cell knows all of its rights, and that cell checks them when it redeems the ticket.
    if (issuer?.role !== 'full' || pass.expires > now() + MAX_AHEAD_MS || !isPassSigned(pass))
      throw refuse('E_PASS_INVALID')
    if (pass.expires <= now()) throw refuse('E_TICKET_EXPIRED')
    return issuer
  }

  /** @returns the function that frees the joiner's place */
  #enter(joiner: { pass: string; cell: string }): () => void {
    const others = [...this.#joiners]
    const hasRoom = (kind: 'pass' | 'cell'): boolean =>
      others.filter((other) => other[kind] === joiner[kind]).length < MAX_JOINERS[kind] &&
      this.#rates.take(`${kind} ${joiner[kind]}`, JOINER_RATES[kind], this.#init.now())
    if (others.length >= MAX_JOINERS.all || !hasRoom('pass') || !hasRoom('cell')) throw refuse('E_PASS_BUSY')
    this.#joiners.add(joiner)
    return () => this.#joiners.delete(joiner)
  }

  #open(peerId: string, cell: string, signal: AbortSignal): Promise<Stream> {
    const member = this.#init.membership.member(peerId)
    if (member?.role !== 'full' || member.cell !== cell) throw new Error('not a full node of the cell')
    const connection = this.#init.libp2p
      .getConnections(peerIdFromString(peerId))
      .findLast(({ direct, status }) => direct && status === 'open')
    if (connection === undefined) throw new Error('not connected')
    return connection.newStream(JOINER_PROTOCOL, { signal })
  }
}
