import { randomBytes } from 'node:crypto'
import { setTimeout as delay } from 'node:timers/promises'
import { TypedEventEmitter, type Ed25519PrivateKey, type PeerId } from '@libp2p/interface'
import { peerIdFromPrivateKey, peerIdFromString } from '@libp2p/peer-id'
import {
  ADMISSION_VERSION,
  ANY_ROOT,
  brokenBy,
  CHAIN_VERSION,
  checkChain,
  checkChainVersion,
  checkVersion,
  decodeTicket,
  formatTicket,
  founderOf,
  foundersOf,
  granteeIn,
  issueCertificate,
  issuePass,
  issueTicket,
  MAX_TICKET_ADDRESSES,
  MAX_TICKET_SECONDS,
  MAX_TICKET_USES,
  meshIdOf,
  optionalExpiry,
  optionalLimit,
  parseGenesis,
  checkpointEntry,
  passEntry,
  SLEEPER_ENTRY,
  refuse,
  strictKeyOf,
  TICKET_NONCE_BYTES,
  type Admission,
  type AdmissionHost,
  type Certificate,
  type Genesis,
  type Grant,
  type Hello,
  type Member,
  type Right,
  type RefusalInfo,
  type Ticket,
} from '../../../protocols/admission/index.ts'
import { declareFormat, writableVersion } from '../../base/host/trial.ts'
import type { TpmGate } from './invite-hooks.ts'
import { steadyClock, type WallClock } from '../../base/host/wall-clock.ts'
import type { InviteDocument, InviteRequest } from './routes.ts'
import { AdmittedPeers } from './admitted-peers.ts'
import { Authority } from './authority.ts'
import type { CellRecord } from './cell-record.ts'
import { chainTo } from './chain-to.ts'
import { folded, requireFree } from './free-name.ts'
import { mayNotInvite, readable, requireWhole } from './invitation.ts'
import type { MembershipInit } from './init.ts'
import { KnownMembers } from './known-members.ts'
import { lineageAbove } from './lineage.ts'
import { FormerOperators } from './roster/former-operators.ts'
import { MemberNames } from './roster/member-names.ts'
import type { MeshRevocations, Revoked, Taken } from './roster/revocations.ts'
import { IssuedTickets } from './tickets/issued-tickets.ts'
import { TicketLedger } from './ticket-ledger.ts'
import { isWithdrawn, judge, orUndefined, requireGoodStatus, type Claim } from './verdict.ts'
import { Verifier, type ChainView, type Credentials, type PeerNetwork } from './verifier.ts'

declareFormat('chain', CHAIN_VERSION)
/** A release on trial counts as the one that it has replaced, because that one may have to follow the chain again. */
const ownChainVersion = (): number => writableVersion('chain', CHAIN_VERSION)

export interface MembershipEvents {
  admitted: CustomEvent<{ peerId: string; member: Member }>
  refused: CustomEvent<RefusalInfo>
  /** The chain has just reported that a cell revoked a member. The node must disconnect from it. */
  revoked: CustomEvent<Revoked>
}

/** `addresses` says where the ticket can be redeemed. With a circuit address among them, the ticket gets a pass. */
export type Invitation = InviteRequest & { addresses: string[]; checkpoint?: string | undefined }

const DEFAULT_EXPIRY_SECONDS = 86_400
/** A handshake waits this long for a node that has just started to load its chain, or to rejoin its cell. */
const START_WAIT_MS = 4_000
/** Its issuer's clock may be a little ahead. */
const MAX_AHEAD_MS = (MAX_TICKET_SECONDS + 86_400) * 1000
const MAX_OUTDATED = 4096

/** Tracks the members that this node has proof of, and admits new ones. */
export class Membership extends TypedEventEmitter<MembershipEvents> {
  readonly meshId: string
  readonly genesis: Genesis
  /** Its `name` follows a renaming. */
  readonly self: Member
  readonly names: MemberNames
  /** The peer id of the node that issued this node's certificate. A founder has none. */
  readonly inviter: string | undefined
  /** This node's own certificate. A founder has none, unless it has joined again. */
  readonly certificate: Certificate | undefined
  readonly host: AdmissionHost
  readonly verifier: Verifier
  readonly former: FormerOperators
  /** Until a running node has set this, no ticket that requires a TPM is made or redeemed. */
  tpmGate = (): Promise<TpmGate> => Promise.reject(refuse('E_ADMISSION_UNAVAILABLE'))
  /** A running node sets this. It returns what a node is told when it has redeemed a ticket. */
  hintsFor = async (_joiner: string): Promise<Admission['hints']> => undefined
  readonly issued: IssuedTickets
  readonly #key: Ed25519PrivateKey
  readonly #chain: Certificate[]
  readonly #name: string
  readonly #clock: WallClock
  readonly #ledger: TicketLedger
  readonly #cell: Promise<CellRecord> | undefined
  #record: CellRecord | undefined
  readonly revocations: MeshRevocations | undefined
  readonly #fatal: (error: unknown) => void
  readonly #authority: Authority
  readonly #known: KnownMembers
  readonly #network = Promise.withResolvers<PeerNetwork>()
  #loading: PromiseWithResolvers<true> | undefined
  #awaitsNetwork: boolean
  readonly admitted: AdmittedPeers
  readonly #unsupported = new Map<string, Member>()
  /** The version of the chain that its current policy needs. */
  #neededVersion = 1
  #revocationsKnown = 0

  constructor(init: MembershipInit) {
    super()
    this.#key = init.privateKey
    this.#chain = init.chain
    this.certificate = init.chain.at(-1)
    this.inviter = this.certificate?.issuer
    this.#name = init.name
    this.#clock = init.clock ?? steadyClock(init.now)
    this.genesis = parseGenesis(init.genesis)
    this.meshId = meshIdOf(this.genesis)
    const peerId = peerIdFromPrivateKey(init.privateKey)
    const certified = checkChain(this.genesis, init.chain, peerId, this.#clock.now(), ANY_ROOT)
    this.names = new MemberNames(init.store)
    const name = { enumerable: true, get: () => this.names.of(certified) ?? certified.name }
    this.self = Object.defineProperty({ ...certified }, 'name', name)
    this.#fatal = init.fatal ?? (() => undefined)
    this.#ledger = new TicketLedger(init.store, this.#fatal)
    this.issued = new IssuedTickets(init.store)
    this.revocations = init.revocations
    this.#cell = init.cell
    this.#cell?.then((record) => (this.#record = record)).catch(() => undefined)
    this.#known = new KnownMembers([...foundersOf(this.genesis), certified], this.self.cell)
    this.#awaitsNetwork = init.asksPeers === true
    if (init.loadsChain === true) this.#loading = Promise.withResolvers()
    const own = {
      genesis: this.genesis,
      self: this.self,
      chain: init.chain,
      clock: this.#clock,
      record: () => this.#record,
    }
    this.verifier = new Verifier({
      ...own,
      store: init.store,
      revocations: init.revocations,
      network: init.asksPeers === true ? this.#network.promise : undefined,
      member: (peerId) => this.member(peerId),
      isUnchecked: (peerId) => this.isUnchecked(peerId),
      fatal: this.#fatal,
    })
    const joinedAt = this.certificate?.issued ?? 0
    this.former = new FormerOperators({ ...own, store: init.store, joinedAt, fatal: this.#fatal })
    this.admitted = new AdmittedPeers(this.former)
    this.#authority = new Authority(own, this.verifier, init.cell !== undefined)
    this.host = {
      hello: () => this.#hello(),
      admit: (remote, hello) => this.#admit(remote, hello),
      accepted: (remote, { member, expires }) => {
        this.#known.add(member, expires)
        this.safeDispatchEvent('admitted', { detail: { peerId: remote.toString(), member } })
      },
      refused: (info) => {
        this.safeDispatchEvent('refused', { detail: info })
      },
    }
  }

  /** The rights of this node, including those that its cell has given it. */
  get rights(): Right[] {
    return this.#authority.withGrant(this.self).rights
  }

  useNetwork(network: PeerNetwork): void {
    this.#awaitsNetwork = false
    this.#network.resolve(network)
  }

  /** @returns the founder or admitted member with this id; undefined for strangers, expired and revoked ones */
  member(peerId: PeerId | string): Member | undefined {
    const known = this.#known.get(peerId.toString(), this.#clock.latest())
    return known === undefined || this.isRevoked(known.peerId, known.cell) ? undefined : this.names.renamed(known)
  }

  /** The name in the genesis or in the certificate of this node or a remembered member, whatever it is called now. */
  certifiedNameOf(peerId: string): string | undefined {
    return this.#known.get(peerId, 0)?.name
  }

  /** All that a connected peer may do; undefined if it is not limited. A peer that is not remembered may do nothing. */
  limitOf(peerId: PeerId | string): readonly string[] | undefined {
    const known = this.#known.get(peerId.toString(), 0)
    if (known === undefined || this.awaitsVote(known.peerId) || this.verifier.held.has(known.peerId)) return []
    return this.admitted.isBarred(known) ? [] : known.allow
  }

  /** Whether the peer waits for the owner to confirm it after a restore or a recovery of this cell. */
  isHeldBack({ peerId, cell }: Pick<Member, 'peerId' | 'cell'>): boolean {
    const { held, roster } = this.verifier
    return held.has(peerId) || (cell !== this.self.cell && roster?.isOutsiderUnconfirmed(peerId, cell) === true)
  }

  /** Like `member`, but also verifies the certificate that this node's cell has committed for a peer not met yet. */
  recall(peerId: string): Member | undefined {
    const known = this.member(peerId)
    const certificateOf = (subject: string) => this.#record?.certificateOf(subject)
    const certificate = known === undefined ? certificateOf(peerId) : undefined
    // The signatures of a former member would be checked in vain at each call.
    if (certificate === undefined || this.isRevoked(peerId, certificate.cell)) return known
    if (this.verifier.isKnownAsLeft(peerId, certificate.cell)) return undefined
    return orUndefined(() => {
      const isRoot = (issuer: string) => this.verifier.isGranted(issuer, this.self.cell)
      const chain = [...chainTo(this.genesis, certificate.issuer, certificateOf, isRoot), certificate]
      const member = this.#judge({ peer: peerIdFromString(peerId), chain })
      this.#known.add(member, optionalExpiry(chain).expires)
      return this.names.renamed(member)
    })
  }

  /** Founders and all members admitted so far that are still remembered, this node included, apart from former operators. */
  members(): Member[] {
    const all = this.#known.all(this.#clock.latest()).filter(({ peerId, cell }) => !this.isRevoked(peerId, cell))
    const present = all.filter(({ cell }) => cell === this.self.cell || !this.former.has(cell))
    return present.map((member) => this.names.renamed(member))
  }

  /** Adopts the chain's revocations. It is called at the start and after each epoch. */
  noteRecord(record: ChainView & { readonly version?: number }): void {
    this.#neededVersion = record.version ?? 1
    this.verifier.noteRecord(record)
    this.former.note(record)
    if (this.revocations !== undefined) this.noteRevoked(this.revocations.take(record))
    this.#loading?.resolve(true)
    this.#loading = undefined
  }

  /**
   * Checks a peer of this cell again if it was admitted without the cell's word, or has a certificate from `revoked`.
   *
   * @throws {CodedError} its refusal
   */
  async review(peer: PeerId, cell: string, revoked?: string): Promise<void> {
    const peerId = peer.toString()
    const [admitted, wasLimited] = [this.admitted.get(peerId), this.awaitsVote(peerId)]
    if (admitted?.member.cell !== cell) return
    const isDue =
      revoked === undefined ? admitted.kind === 'unchecked' : admitted.chain.some(({ issuer }) => issuer === revoked)
    const mustReconnect = this.admitted.mustReconnect(peerId)
    if (isDue) await this.#verify(peer, admitted)
    // The limit has dropped its subscriptions, which a peer sends only once on a connection.
    if ((wasLimited && !this.awaitsVote(peerId)) || mustReconnect)
      throw refuse('E_ADMISSION_UNAVAILABLE', 'the peer must connect again')
  }

  /**
   * Checks a peer that has just connected, if a revocation came after its verdict. A peer can prolong its handshake, and
   * no review reaches it meanwhile.
   *
   * @throws {CodedError} its refusal
   */
  async reviewNewcomer(peer: PeerId): Promise<void> {
    const admitted = this.admitted.get(peer.toString())
    if (admitted !== undefined && admitted.revocationsKnown < this.#revocationsKnown) await this.#verify(peer, admitted)
  }

  /** Whether the peer was admitted without the word of its cell. */
  isUnchecked(peerId: string): boolean {
    return this.admitted.get(peerId)?.kind === 'unchecked'
  }

  /** Whether only a line speaks for a node of another cell. It gets nothing but epochs until the operators have voted. */
  awaitsVote(peerId: string): boolean {
    const cell = this.admitted.byLine.get(peerId)?.member.cell
    return cell !== undefined && cell !== this.self.cell
  }

  noteRevoked({ added, stored }: Taken): void {
    stored.catch(this.#fatal)
    this.#revocationsKnown += added.length
    for (const detail of added) {
      const { cell = detail.cell } = this.#known.get(detail.peerId, this.#clock.now()) ?? {}
      const chain = this.admitted.get(detail.peerId)?.chain ?? []
      if (cell === detail.cell || isWithdrawn(this.verifier, chain)) this.safeDispatchEvent('revoked', { detail })
    }
  }

  /**
   * Signs a ticket. Nothing is stored: uses are counted when it is redeemed.
   *
   * @throws {CodedError} E_TICKET_RIGHTS, E_CERT_DEPTH, E_INVALID_INPUT
   */
  async invite(request: Invitation): Promise<InviteDocument> {
    const { role, cell = this.self.cell, rights = [], uses = 1, addresses } = request
    const seconds = request.expiresInSeconds ?? DEFAULT_EXPIRY_SECONDS
    requireWhole('uses', uses, MAX_TICKET_USES)
    requireWhole('the expiry in seconds', seconds, MAX_TICKET_SECONDS)
    const grant = { cell, role, rights, ...optionalLimit(request) }
    const mark = await this.#prepareToGive(grant)
    const { requireTpm } = request
    const tpm = requireTpm === undefined ? undefined : await (await this.tpmGate()).publish(requireTpm, seconds)
    const terms = { mesh: this.meshId, issuer: this.self.peerId, expires: this.#clock.now() + seconds * 1000 }
    const needsPass = addresses.some((address) => address.includes('/p2p-circuit'))
    const extras = needsPass ? [passEntry(await issuePass(this.#key, terms))] : []
    if (request.checkpoint !== undefined) extras.push(checkpointEntry(request.checkpoint))
    if (request.sleeps === true) extras.push(SLEEPER_ENTRY)
    const ticket = await issueTicket(this.#key, {
      ...terms,
      ...grant,
      ...(tpm && { tpm }),
      uses,
      nonce: Buffer.concat([randomBytes(TICKET_NONCE_BYTES - mark.length), mark]),
      addresses: [...addresses.slice(0, MAX_TICKET_ADDRESSES - extras.length), ...extras],
      chain: this.#chain,
    })
    const expires = new Date(ticket.expires).toISOString()
    return { ticket: readable(formatTicket(ticket)), meshId: this.meshId, ...grant, expires, uses }
  }

  /** @returns the mark that the ticket's nonce must end with */
  async #prepareToGive(grant: Grant): Promise<Uint8Array> {
    const record = this.#cell && (await soon(this.#cell).catch(() => undefined))
    const mark = (await record?.ticketMark()) ?? new Uint8Array()
    if (brokenBy(this.genesis, { ...this.self, rights: this.rights }, grant) !== undefined)
      await this.verifier.roster?.tend()
    const isGrantable = brokenBy(this.genesis, granteeIn(this.self.cell), grant) === undefined
    if (isGrantable && this.self.role === 'full' && !this.rights.includes('issue')) throw mayNotInvite(this.self.name)
    // This node has the right, but its chain cannot take another link. With a grant, its joiners' chains start from it.
    if (isGrantable && !this.#authority.allows(this.#chain, grant) && record?.isGranted(this.self.peerId) === false)
      await record.grantSelf()
    this.#authority.requireToGive(grant)
    return mark
  }

  /** Whether this node can give this by its own certificates, without a grant of its cell. */
  hasChainFor(grant: Grant): boolean {
    return this.#authority.allows(this.#chain, grant)
  }

  /** The members that were refused for their release, and have not been admitted since. */
  listUnsupported(): Member[] {
    return [...this.#unsupported.values()].filter(({ peerId, cell }) => !this.isRevoked(peerId, cell))
  }

  /** Only a proven member is remembered, so that no stranger can put a name into the findings of `doctor`. */
  #requireToFollow(hello: Hello, member: Member): void {
    if (this.#unsupported.size < MAX_OUTDATED) this.#unsupported.set(member.peerId, member)
    checkChainVersion(hello, member.name, this.#neededVersion)
    this.#unsupported.delete(member.peerId)
  }

  #hello(): Hello {
    const { roster } = this.verifier
    const lineage = roster === undefined ? [] : lineageAbove(this.genesis, this.#chain, roster)
    return {
      mesh: this.meshId,
      version: ADMISSION_VERSION,
      chainVersion: ownChainVersion(),
      name: this.#name,
      chain: this.#chain,
      ...(lineage.length > 0 && { lineage }),
    }
  }

  /** Every check of protocols/admission/spec.md, "What is checked", in its order. */
  async #admit(remote: PeerId, hello: Hello): Promise<Admission> {
    checkVersion(hello)
    const ticket = hello.ticket === undefined ? undefined : decodeTicket(hello.ticket)
    if (ticket !== undefined && ticket.mesh !== this.meshId) throw refuse('E_TICKET_MESH')
    if (hello.mesh !== this.meshId) throw refuse('E_MESH_MISMATCH')
    strictKeyOf(remote)
    if (this.#loading !== undefined) await soon(this.#loading.promise)
    const [peerId, chain] = [remote.toString(), hello.chain ?? []]
    const founder = founderOf(this.genesis, peerId)
    // A founder redeems a ticket only with its own cell, after it has left or was away for too long.
    if (ticket === undefined || (founder !== undefined && this.verifier.roster?.entry(peerId) === undefined)) {
      const member = await this.#verify(remote, hello)
      this.#requireToFollow(hello, this.names.renamed(member))
      // Who may be among the missing revocations is known only when the network is.
      if (this.#awaitsNetwork && this.revocations?.gaps().length) await soon(this.#network.promise)
      if (this.revocations?.isUncertain(member)) throw refuse('E_ADMISSION_UNAVAILABLE', 'revocations are missing')
      return { member, ...optionalExpiry(chain) }
    }
    requireGoodStatus(this.verifier, peerId, chain)
    checkChainVersion(hello, hello.name, this.#neededVersion)
    if (founder !== undefined && (founder.role !== ticket.role || founder.cell !== ticket.cell))
      throw refuse('E_TICKET_RIGHTS', 'a founder keeps the role and the cell that the genesis gives it')
    const issued = await this.#redeem(ticket, remote, { ...hello, name: founder?.name ?? hello.name })
    const certificate = [...this.#authority.chainAbove(issued, ticket), issued]
    const member = this.#judge({ peer: remote, chain: certificate, isRedeemed: true })
    const [welcome, hints] = [{ certificate, genesis: this.genesis }, await this.hintsFor(peerId)]
    return { member, ...optionalExpiry(certificate), welcome, ...(hints && { hints }) }
  }

  /** Judges certificates of this node's own cell, about which no peer has to be asked. @throws {CodedError} the refusal */
  #judge(claim: Pick<Claim, 'peer' | 'chain' | 'isRedeemed'>): Member {
    const verdict = judge(this.verifier, { ...claim, lineage: [], answers: new Map() })
    if ('error' in verdict) throw verdict.error
    // The limit of a line is kept only for a peer that connects.
    if (verdict.ground === 'line') throw refuse('E_CERT_NOT_FROM_GENESIS')
    return verdict.member
  }

  async #verify(remote: PeerId, { chain = [], lineage = [] }: Credentials): Promise<Member> {
    const revocationsKnown = this.#revocationsKnown
    const verdict = await this.verifier.verify(remote, { chain, lineage })
    await this.former.load()
    this.admitted.add({ ...verdict, chain, lineage, revocationsKnown })
    return verdict.member
  }

  /** @param cell - the peer's cell, or undefined to ask only this node's cell */
  isRevoked(peerId: string, cell: string | undefined): boolean {
    return this.verifier.isRevoked(peerId, cell)
  }

  async #redeem(ticket: Ticket, remote: PeerId, { name, tpm }: Hello): Promise<Certificate> {
    const record = this.#cell && (await soon(this.#cell))
    this.#authority.requireIssuer(ticket)
    // A ticket for a new operator has served its purpose once that operator has joined.
    if (this.#authority.isOtherOperator(ticket.cell)) throw refuse('E_TICKET_USED')
    const grant = { cell: ticket.cell, role: ticket.role, rights: ticket.rights, ...optionalLimit(ticket) }
    this.#authority.requireToGive(grant)
    const subject = remote.toString()
    const [now, latest] = [this.#clock.now(), this.#clock.latest()]
    // The cell judges by its own time, which lags in an unconfirmed span.
    if (this.#clock.isUnconfirmed && ticket.expires <= latest) throw refuse('E_TICKET_EXPIRED')
    if (ticket.expires > this.#clock.latest() + MAX_AHEAD_MS)
      throw refuse('E_TICKET_RIGHTS', 'it is valid for longer than a ticket may be')
    const enrol = ticket.tpm === undefined ? undefined : await (await this.tpmGate()).check(ticket, subject, tpm)
    const certificate = () =>
      issueCertificate(this.#key, {
        mesh: this.meshId,
        subject,
        name,
        ...grant,
        issuer: this.self.peerId,
        issued: now,
      })
    if (record !== undefined) {
      // A renamed node that asks for its first name again keeps the new one, and another node may have the first by now.
      const first = founderOf(this.genesis, subject) ?? record.certificateOf(subject)
      const kept = first?.name === name ? this.names.of({ peerId: subject, cell: ticket.cell }) : undefined
      const replaced = record.findPredecessor?.(ticket)
      const holders = this.members().filter(({ peerId }) => peerId !== replaced)
      requireFree(kept ?? name, subject, holders)
      const issued = await record.issue(ticket, await certificate(), folded(name))
      // The ticket with which the node once joined gives it the same certificate, and changes nothing.
      if (this.verifier.roster?.entry(subject)?.status === 'left') throw refuse('E_TICKET_USED')
      await enrol?.()
      return issued
    }
    return this.#ledger.redeem(ticket, subject, now, (issued) => {
      const certified = issued.map(({ subject: peerId, name: held }) => ({ peerId, name: held }))
      requireFree(name, subject, [...this.members(), ...certified])
      return certificate()
    })
  }
}

/** Waits for a part of a node that has just started. @throws {CodedError} E_ADMISSION_UNAVAILABLE */
async function soon<T>(coming: Promise<T>): Promise<T> {
  const part = await Promise.race([coming, delay(START_WAIT_MS, undefined, { ref: false })])
  if (part === undefined) throw refuse('E_ADMISSION_UNAVAILABLE', 'it is still starting')
  return part
}

/**
 * @throws {CodedError} as `checkChain` does when this node's own chain proves nothing, E_GENESIS_INVALID
 */
export function createMembership(init: MembershipInit): Membership {
  return new Membership(init)
}

declare module '../../base/host/node-context.ts' {
  interface EarlyContext {
    membership: Membership
  }
}
