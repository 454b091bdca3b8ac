import { peerIdFromString } from '@libp2p/peer-id'
import {
  ANY_ROOT,
  brokenBy,
  checkChain,
  founderOf,
  granteeIn,
  MAX_CHAIN_DEPTH,
  refuse,
  type Certificate,
  type Genesis,
  type Grant,
  type Member,
  type Right,
  type Ticket,
} from '../../../protocols/admission/index.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import type { WallClock } from '../../base/host/wall-clock.ts'
import type { CellRecord } from './cell-record.ts'
import { chainTo } from './chain-to.ts'
import { isFellow } from './of-cell.ts'
import { requireGoodStatus } from './verdict.ts'
import type { Verifier, VerifierInit } from './verifier.ts'

const RIGHTS = ['issue', 'found'] as const

type AuthorityInit = Pick<VerifierInit, 'genesis' | 'self' | 'chain' | 'clock' | 'record'>

/** Decides which rights the members of this node's cell may grant, and which issuer chain a new certificate needs. */
export class Authority {
  readonly #genesis: Genesis
  readonly #self: Member
  readonly #chain: Certificate[]
  readonly #clock: WallClock
  readonly #record: () => CellRecord | undefined
  readonly #verifier: Verifier
  readonly #hasCell: boolean

  constructor(init: AuthorityInit, verifier: Verifier, hasCell: boolean) {
    this.#genesis = init.genesis
    this.#self = init.self
    this.#chain = [...init.chain]
    this.#clock = init.clock
    this.#record = init.record
    this.#verifier = verifier
    this.#hasCell = hasCell
  }

  /** Adds the rights that the cell has given. @param member - a member of this node's cell */
  withGrant(member: Member): Member {
    const entry = this.#verifier.roster?.entry(member.peerId)
    // A founder that has left and returned no longer has the rights of the genesis.
    if (entry?.certificate !== undefined) return { ...member, rights: entry.rights }
    const given = [...this.#givenRights(member.peerId), ...(entry?.rights ?? [])]
    return { ...member, rights: RIGHTS.filter((right) => member.rights.includes(right) || given.includes(right)) }
  }

  /** The rights with which a chain may start at a member of this node's cell. */
  #givenRights(peerId: string): Right[] {
    const { rights } = this.#verifier.roster?.entry(peerId) ?? {}
    if (rights?.includes('found') === true) return rights
    // The record of a grant outlives the right, for the sake of the certificates that start from it.
    return rights?.includes('issue') !== false && this.#record()?.isGranted(peerId) === true ? ['issue'] : []
  }

  /**
   * Another node of the issuer's cell may redeem a ticket, because the cell counts the uses. Both nodes must be
   * entitled to give what the ticket grants. The issuer is checked by the ticket's chain, since this node may never
   * have met it.
   */
  requireIssuer(ticket: Ticket): void {
    if (ticket.issuer === this.#self.peerId) return
    const issuer = this.#hasCell ? this.#issuerOf(ticket) : undefined
    const isOfCell = issuer !== undefined && isFellow(this.#self, issuer)
    if (!isOfCell || brokenBy(this.#genesis, this.withGrant(this.#self), ticket) !== undefined)
      throw refuse('E_TICKET_NOT_ISSUER', `its issuer is ${ticket.issuer}`)
    if (brokenBy(this.#genesis, this.withGrant(issuer), ticket) !== undefined) throw refuse('E_TICKET_RIGHTS')
  }

  /** @throws {CodedError} E_TICKET_RIGHTS if the issuer is not a current member */
  #issuerOf({ issuer, chain }: Ticket): Member {
    try {
      const entry = this.#verifier.roster?.entry(issuer)
      if (entry?.status === 'left') throw refuse('E_MEMBER_LEFT')
      if (entry?.status !== 'active') requireGoodStatus(this.#verifier, issuer, chain)
      const isGranted = entry === undefined ? this.#verifier.isGranted : ANY_ROOT
      const member = checkChain(this.#genesis, chain, peerIdFromString(issuer), this.#clock.latest(), isGranted)
      return { ...member, rights: entry?.rights ?? member.rights }
    } catch (error) {
      throw refuse('E_TICKET_RIGHTS', `its issuer: ${messageOf(error)}`)
    }
  }

  /**
   * The certificates above a new one: its issuer's own chain, or none if the issuer needs its grant for it. The issuer
   * is another node of the cell if the key has come with its ticket before.
   */
  chainAbove(issued: Certificate, ticket: Ticket): Certificate[] {
    const { issuer } = issued
    if (this.#verifier.isRevoked(issuer, ticket.cell)) throw refuse('E_CERT_REVOKED')
    const shown = [...this.#chain, ...ticket.chain]
    const certificateOf = (peerId: string) =>
      shown.find(({ subject }) => subject === peerId) ?? this.#record()?.certificateOf(peerId)
    const isGranted = (peerId: string) => this.#verifier.isGranted(peerId, this.#self.cell) !== false
    const chain = issuer === this.#self.peerId ? this.#chain : chainTo(this.#genesis, issuer, certificateOf, isGranted)
    const isRoot = isGranted(issuer) || this.#givenRights(issuer).length > 0
    return isRoot && !this.allows(chain, issued) ? [] : chain
  }

  /** Whether the last node of a chain can add a link that gives this. */
  allows(chain: readonly Certificate[], grant: Grant): boolean {
    const [first, last] = [chain[0], chain.at(-1)]
    if (first === undefined || last === undefined) return true
    // Other nodes can verify `found` only in a chain that starts at a founder.
    const isPlain = !first.rights.includes('found') || founderOf(this.#genesis, first.issuer) !== undefined
    return isPlain && chain.length < MAX_CHAIN_DEPTH && brokenBy(this.#genesis, last, grant) === undefined
  }

  isOtherOperator(cell: string): boolean {
    return cell !== this.#self.cell && this.#verifier.isOperator(cell)
  }

  /** Also checks that this node is still a member, because a former member's signature is worthless. */
  requireToGive(grant: Grant): void {
    checkChain(this.#genesis, this.#chain, peerIdFromString(this.#self.peerId), this.#clock.now(), ANY_ROOT)
    if (this.isOtherOperator(grant.cell))
      throw refuse('E_TICKET_RIGHTS', `${grant.cell} is an operator, and only its own nodes can invite nodes into it`)
    const given = { ...granteeIn(this.#self.cell), rights: this.#givenRights(this.#self.peerId) }
    if (brokenBy(this.#genesis, given, grant) === undefined) return
    const isDenied = (member: Member): boolean => brokenBy(this.#genesis, member, grant) !== undefined
    if (isDenied(this.#self) || isDenied(this.withGrant(this.#self))) throw refuse('E_TICKET_RIGHTS')
    if (this.#chain.length >= MAX_CHAIN_DEPTH) throw refuse('E_CERT_DEPTH')
  }
}
