import { randomBytes } from 'node:crypto'
import { setTimeout as delay } from 'node:timers/promises'
import { TypedEventEmitter, type Ed25519PrivateKey, type PeerId } from '@libp2p/interface'
import { peerIdFromPrivateKey, peerIdFromString } from '@libp2p/peer-id'
import { versionToFollow, type ChainFeatures } from '../../../consensus/chain/sites.ts'
import {
  ADMISSION_VERSION,
  brokenBy,
  CHAIN_VERSION,
  checkChain,
  checkVersion,
  decodeTicket,
  formatTicket,
  founderOf,
  foundersOf,
  granteeIn,
  issueCertificate,
  issuePass,
  issueTicket,
  MAX_CHAIN_DEPTH,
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
  type IsGranted,
  type Member,
  type Right,
  type RefusalInfo,
  type Ticket,
} from '../../../protocols/admission/index.ts'
import { codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { declareFormat, writableVersion } from '../../base/host/trial.ts'
import type { TpmGate } from '../../base/host/feature.ts'
import { steadyClock, type WallClock } from '../../base/host/wall-clock.ts'
import type { InviteDocument, InviteRequest } from './routes.ts'
import type { CellRecord } from './cell-record.ts'
import { chainTo } from './chain-to.ts'
import { folded, requireFree } from './free-name.ts'
import { mayNotInvite, readable, requireWhole } from './invitation.ts'
import { Issuers, type IssuerNetwork } from './issuers.ts'
import { KnownMembers } from './known-members.ts'
import type { MeshRevocations, MeshView, Revoked, Taken } from './revocations.ts'
import { TicketLedger, type LedgerStore } from './ticket-ledger.ts'

declareFormat('chain', CHAIN_VERSION)
/** A release on trial counts as the one that it has replaced, because that one may have to follow the chain again. */
const ownChainVersion = (): number => writableVersion('chain', CHAIN_VERSION)

export interface MembershipInit {
  privateKey: Ed25519PrivateKey
  genesis: Genesis
  /** This node's own chain; empty for a founder. */
  chain: Certificate[]
  store: LedgerStore
  /** The name in this node's hello. Other nodes use the name in the genesis or in its certificate. */
  name: string
  /** A running node gives its clock. Others may give only `now`, in Unix milliseconds. */
  clock?: WallClock
  now?: () => number
  /** Told when the ticket ledger could not be written: the node must stop. */
  fatal?: (error: unknown) => void
  /** On a full node, the cell decides who joins as soon as it runs. Without a cell this node decides alone. */
  cell?: Promise<CellRecord>
  /** The members that other cells have revoked. Without this the node knows only its own cell's revocations. */
  revocations?: MeshRevocations
  /** `useNetwork` will be called, so that this node can ask other cells whom they have granted the right `issue`. */
  asksPeers?: boolean
}

export interface MembershipEvents {
  admitted: CustomEvent<{ peerId: string; member: Member }>
  refused: CustomEvent<RefusalInfo>
  /** The chain has just reported that a cell revoked a member. The node must disconnect from it. */
  revoked: CustomEvent<Revoked>
}

/** `addresses` says where the ticket can be redeemed. With a circuit address among them, the ticket gets a pass. */
export type Invitation = InviteRequest & { addresses: string[]; checkpoint?: string | undefined }

const DEFAULT_EXPIRY_SECONDS = 86_400
/** A node that has just started admits peers once it has rejoined its cell. A handshake waits this long for that. */
const CELL_WAIT_MS = 4_000
/** Its issuer's clock may be a little ahead. */
const MAX_AHEAD_MS = (MAX_TICKET_SECONDS + 86_400) * 1000
const MAX_OUTDATED = 4096

/** Tracks the members that this node has proof of, and admits new ones. */
export class Membership extends TypedEventEmitter<MembershipEvents> {
  readonly meshId: string
  readonly genesis: Genesis
  readonly self: Member
  /** The peer id of the node that issued this node's certificate. A founder has none. */
  readonly inviter: string | undefined
  readonly host: AdmissionHost
  /** Until a running node has set this, no ticket that requires a TPM is made or redeemed. */
  tpmGate = (): Promise<TpmGate> => Promise.reject(refuse('E_ADMISSION_UNAVAILABLE'))
  readonly #key: Ed25519PrivateKey
  readonly #chain: Certificate[]
  readonly #name: string
  readonly #clock: WallClock
  readonly #ledger: TicketLedger
  readonly #cell: Promise<CellRecord> | undefined
  #record: CellRecord | undefined
  readonly revocations: MeshRevocations | undefined
  readonly #fatal: (error: unknown) => void
  readonly #known: KnownMembers
  readonly #issuers: Issuers
  readonly #network = Promise.withResolvers<IssuerNetwork>()
  /** The peers that knew an older version of the chain when they were last admitted, with that version, oldest first. */
  readonly #outdated = new Map<string, number>()
  /** The version of the chain that its current policy needs. */
  #neededVersion = 1

  constructor(init: MembershipInit) {
    super()
    this.#key = init.privateKey
    this.#chain = init.chain
    this.inviter = init.chain.at(-1)?.issuer
    this.#name = init.name
    this.#clock = init.clock ?? steadyClock(init.now)
    this.genesis = parseGenesis(init.genesis)
    this.meshId = meshIdOf(this.genesis)
    const peerId = peerIdFromPrivateKey(init.privateKey)
    this.self = checkChain(this.genesis, init.chain, peerId, this.#clock.now(), () => true)
    this.#fatal = init.fatal ?? (() => undefined)
    this.#ledger = new TicketLedger(init.store, this.#fatal)
    this.revocations = init.revocations
    this.#cell = init.cell
    this.#cell?.then((record) => (this.#record = record)).catch(() => undefined)
    this.#known = new KnownMembers([...foundersOf(this.genesis), this.self], this.self.cell)
    this.#issuers = new Issuers({
      store: init.store,
      chain: founderOf(this.genesis, init.chain[0]?.issuer ?? '') === undefined ? init.chain : [],
      self: this.self,
      isGranted: (peerId) => this.#record?.isGranted(peerId) === true,
      member: (peerId) => this.member(peerId),
      isRevoked: (peerId, cell) => this.isRevoked(peerId, cell),
      network: init.asksPeers === true ? this.#network.promise : undefined,
    })
    this.host = {
      hello: () => this.#hello(),
      admit: async (remote, hello) => {
        const admission = await this.#admit(remote, hello)
        this.#noteVersion(remote.toString(), hello)
        return admission
      },
      accepted: (remote, { member, expires }) => {
        this.#known.add(member, expires)
        this.safeDispatchEvent('admitted', { detail: { peerId: remote.toString(), member } })
      },
      refused: (info) => {
        this.safeDispatchEvent('refused', { detail: info })
      },
    }
  }

  /** The rights of this node, including one that its cell has granted it. */
  get rights(): Right[] {
    return this.#withGrant(this.self).rights
  }

  useNetwork(network: IssuerNetwork): void {
    this.#network.resolve(network)
  }

  /** @returns the founder or admitted member with this id; undefined for strangers, expired and revoked ones */
  member(peerId: PeerId | string): Member | undefined {
    const known = this.#known.get(peerId.toString(), this.#clock.latest())
    return known === undefined || this.isRevoked(known.peerId, known.cell) ? undefined : known
  }

  /** All that a connected peer may do; undefined if it is not limited. A peer that is not remembered may do nothing. */
  limitOf(peerId: PeerId | string): readonly string[] | undefined {
    const known = this.#known.get(peerId.toString(), 0)
    return known === undefined ? [] : known.allow
  }

  /** Like `member`, but also verifies the certificate that this node's cell has committed for a peer not met yet. */
  recall(peerId: string): Member | undefined {
    const known = this.member(peerId)
    const certificateOf = (subject: string) => this.#record?.certificateOf(subject)
    const certificate = known === undefined ? certificateOf(peerId) : undefined
    if (certificate === undefined) return known
    return orUndefined(() => {
      const isGranted = (issuer: string) => this.#isGranted(issuer, this.self.cell)
      const chain = [...chainTo(this.genesis, certificate.issuer, certificateOf, isGranted), certificate]
      this.#requireStanding(peerId, chain)
      const member = checkChain(this.genesis, chain, peerIdFromString(peerId), this.#clock.latest(), this.#isGranted)
      this.#known.add(member, optionalExpiry(chain).expires)
      return member
    })
  }

  /** Founders and all members admitted so far that are still remembered, this node included. */
  members(): Member[] {
    return this.#known.all(this.#clock.latest()).filter(({ peerId, cell }) => !this.isRevoked(peerId, cell))
  }

  /** Adopts the chain's revocations. It is called at the start and after each epoch. */
  noteRecord(record: MeshView & ChainFeatures): void {
    this.#neededVersion = versionToFollow(record)
    this.#issuers.noteRecord(record)
    if (this.revocations !== undefined) this.noteRevoked(this.revocations.take(record))
  }

  noteRevoked({ added, stored }: Taken): void {
    stored.catch(this.#fatal)
    for (const detail of added) {
      const { cell = detail.cell } = this.#known.get(detail.peerId, this.#clock.now()) ?? {}
      if (cell === detail.cell) this.safeDispatchEvent('revoked', { detail })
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
    const record = this.#cell && (await this.#recordSoon(this.#cell).catch(() => undefined))
    const mark = (await record?.ticketMark()) ?? new Uint8Array()
    const isGrantable = brokenBy(this.genesis, granteeIn(this.self.cell), grant) === undefined
    if (isGrantable && this.self.role === 'full' && !this.rights.includes('issue')) throw mayNotInvite(this.self.name)
    // This node has the right but no room for another link. With a grant, its guests' chains start from it.
    if (isGrantable && this.#chain.length >= MAX_CHAIN_DEPTH && record?.isGranted(this.self.peerId) === false)
      await record.grantSelf()
    this.#requireToGive(grant)
    if (grant.allow !== undefined) await record?.requireLimits()
    return mark
  }

  /** Whether the peer ran a release without this version of the chain when this process last admitted it. */
  isOutdated(peerId: string, chainVersion: number): boolean {
    const known = peerId === this.self.peerId ? ownChainVersion() : this.#outdated.get(peerId)
    return (known ?? CHAIN_VERSION) < chainVersion
  }

  /** An earlier release cannot follow a newer chain, and would ban its peers for reports that it cannot read. */
  #requireToFollow({ chainVersion = 1 }: Hello): void {
    if (chainVersion < Math.max(this.genesis.version, this.#neededVersion))
      throw refuse('E_VERSION_UNSUPPORTED', 'the peer runs a release that cannot follow the chain of this mesh')
  }

  #noteVersion(peerId: string, { chainVersion = 1 }: Hello): void {
    this.#outdated.delete(peerId)
    if (chainVersion < CHAIN_VERSION) this.#outdated.set(peerId, chainVersion)
    if (this.#outdated.size > MAX_OUTDATED) this.#outdated.delete(this.#outdated.keys().next().value!)
  }

  #hello(): Hello {
    return {
      mesh: this.meshId,
      version: ADMISSION_VERSION,
      chainVersion: ownChainVersion(),
      name: this.#name,
      chain: this.#chain,
    }
  }

  /** Every check of protocols/admission/spec.md, "What is checked", in its order. */
  async #admit(remote: PeerId, hello: Hello): Promise<Admission> {
    checkVersion(hello)
    const ticket = hello.ticket === undefined ? undefined : decodeTicket(hello.ticket)
    if (ticket !== undefined && ticket.mesh !== this.meshId) throw refuse('E_TICKET_MESH')
    if (hello.mesh !== this.meshId) throw refuse('E_MESH_MISMATCH')
    strictKeyOf(remote)
    const chain = hello.chain ?? []
    this.#requireStanding(remote.toString(), chain)
    if (ticket === undefined || founderOf(this.genesis, remote.toString()) !== undefined) {
      const member = await this.#memberBy(chain, remote)
      this.#requireToFollow(hello)
      if (this.revocations?.isInDoubt(member)) throw refuse('E_ADMISSION_UNAVAILABLE', 'revocations are missing')
      return { member, ...optionalExpiry(chain) }
    }
    this.#requireToFollow(hello)
    const issued = await this.#redeem(ticket, remote, hello)
    const certificate = [...this.#chainAbove(issued, ticket), issued]
    const member = checkChain(this.genesis, certificate, remote, this.#clock.latest(), this.#isGranted)
    return { member, ...optionalExpiry(certificate), welcome: { certificate, genesis: this.genesis } }
  }

  /** Like `checkChain`. If the first issuer is neither a founder nor a known grantee, its cell is asked about it. */
  async #memberBy(chain: readonly Certificate[], remote: PeerId): Promise<Member> {
    const check = (isGranted: IsGranted) => checkChain(this.genesis, chain, remote, this.#clock.latest(), isGranted)
    try {
      return check(this.#isGranted)
    } catch (error) {
      const [first] = chain
      const isUnknown = first !== undefined && founderOf(this.genesis, first.issuer) === undefined
      if (codeOf(error) !== 'E_CERT_NOT_FROM_GENESIS' || !isUnknown) throw error
      const member = orUndefined(() => check(() => true))
      if (member === undefined) throw error
      const { peerId, cell, role } = member
      const isRooted = () => this.#isGranted(first.issuer, cell)
      const isVouchedFor = () =>
        role === 'full' && (this.#isGranted(peerId, cell) || this.#issuers.membersOf(cell).includes(peerId))
      if (!isVouchedFor()) await this.#issuers.learn(cell, first.issuer, () => isRooted() || isVouchedFor())
      if (isRooted()) return member
      if (isVouchedFor()) return { ...member, rights: [] }
      throw error
    }
  }

  readonly #isGranted: IsGranted = (peerId, cell) => this.#issuers.has(peerId, cell)

  /** @param member - a member of this node's cell */
  #withGrant(member: Member): Member {
    const isGranted = !member.rights.includes('issue') && this.#record?.isGranted(member.peerId) === true
    return isGranted ? { ...member, rights: ['issue', ...member.rights] } : member
  }

  #requireStanding(peerId: string, chain: readonly Certificate[]): void {
    const cell = founderOf(this.genesis, peerId)?.cell ?? chain.at(-1)?.cell
    const isOut = this.isRevoked(peerId, cell) || chain.some((_, at) => this.#isVoid(chain, at))
    if (isOut) throw refuse('E_CERT_REVOKED')
  }

  isRevoked(peerId: string, cell: string | undefined): boolean {
    return this.#record?.isRevoked(peerId) === true || this.revocations?.isRevoked(peerId, cell) === true
  }

  /**
   * A revoked member's certificate counts only if the cell had committed it, because its date proves nothing. This node
   * does not know what another cell committed, so the chain decides for those.
   */
  #isVoid(chain: readonly Certificate[], at: number): boolean {
    const certificate = chain[at]!
    // The cell has forgotten the certificate of a revoked member. The next link, which that member signed, decides.
    if (at < chain.length - 1 && this.isRevoked(certificate.subject, certificate.cell)) return false
    const issuerCell =
      (at === 0 ? founderOf(this.genesis, certificate.issuer) : chain[at - 1])?.cell ?? certificate.cell
    // Nor does the chain remember a member that has left. A later link to a current member makes up for that.
    const isOfMember = ({ subject, cell }: Certificate) =>
      cell === certificate.cell && this.#issuers.membersOf(cell).includes(subject)
    const isDoubtful =
      this.#record?.isRevoked(certificate.issuer) === true ||
      (this.revocations?.isVoid(certificate, issuerCell) === true && !chain.slice(at + 1).some(isOfMember))
    return isDoubtful && this.#record?.isCommitted(certificate) !== true
  }

  async #redeem(ticket: Ticket, remote: PeerId, { name, tpm }: Hello): Promise<Certificate> {
    const record = this.#cell && (await this.#recordSoon(this.#cell))
    this.#requireIssuer(ticket)
    const grant = { cell: ticket.cell, role: ticket.role, rights: ticket.rights, ...optionalLimit(ticket) }
    this.#requireToGive(grant)
    const subject = remote.toString()
    const [now, latest] = [this.#clock.now(), this.#clock.latest()]
    // The cell judges by its own time, which lags in a doubt.
    if (this.#clock.isInDoubt && ticket.expires <= latest) throw refuse('E_TICKET_EXPIRED')
    if (ticket.expires > this.#clock.latest() + MAX_AHEAD_MS)
      throw refuse('E_TICKET_RIGHTS', 'it is for longer than a ticket may be')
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
      requireFree(name, subject, this.members())
      const issued = await record.issue(ticket, await certificate(), folded(name))
      await enrol?.()
      return issued
    }
    return this.#ledger.redeem(ticket, subject, now, (issued) => {
      const certified = issued.map(({ subject: peerId, name: held }) => ({ peerId, name: held }))
      requireFree(name, subject, [...this.members(), ...certified])
      return certificate()
    })
  }

  /** Waits for the cell's state, which a node that has just started needs before it can check revocations. */
  async #recordSoon(cell: Promise<CellRecord>): Promise<CellRecord> {
    const record = await Promise.race([cell, delay(CELL_WAIT_MS, undefined, { ref: false })])
    if (record === undefined) throw refuse('E_ADMISSION_UNAVAILABLE')
    return record
  }

  /**
   * Another node of the issuer's cell may redeem a ticket, because the cell counts the uses. Both nodes must be
   * entitled to give what the ticket grants. The issuer is checked by the ticket's chain, since this node may never
   * have met it.
   */
  #requireIssuer(ticket: Ticket): void {
    if (ticket.issuer === this.self.peerId) return
    const issuer = this.#cell === undefined ? undefined : this.#issuerOf(ticket)
    const isOfCell = issuer?.role === 'full' && issuer.cell === this.self.cell
    if (!isOfCell || brokenBy(this.genesis, this.#withGrant(this.self), ticket) !== undefined)
      throw refuse('E_TICKET_NOT_ISSUER', `its issuer is ${ticket.issuer}`)
    if (brokenBy(this.genesis, this.#withGrant(issuer), ticket) !== undefined) throw refuse('E_TICKET_RIGHTS')
  }

  /** @throws {CodedError} E_TICKET_RIGHTS if the issuer is not a current member */
  #issuerOf({ issuer, chain }: Ticket): Member {
    try {
      this.#requireStanding(issuer, chain)
      return checkChain(this.genesis, chain, peerIdFromString(issuer), this.#clock.latest(), this.#isGranted)
    } catch (error) {
      throw refuse('E_TICKET_RIGHTS', `its issuer: ${messageOf(error)}`)
    }
  }

  /**
   * The certificates above a new one: its issuer's own chain, or none if the issuer needs its grant for it. The issuer
   * is another node of the cell if the key has come with its ticket before.
   */
  #chainAbove(issued: Certificate, ticket: Ticket): Certificate[] {
    const { issuer } = issued
    if (this.isRevoked(issuer, ticket.cell)) throw refuse('E_CERT_REVOKED')
    const shown = [...this.#chain, ...ticket.chain]
    const certificateOf = (peerId: string) =>
      shown.find(({ subject }) => subject === peerId) ?? this.#record?.certificateOf(peerId)
    const isGranted = (peerId: string) => this.#isGranted(peerId, this.self.cell)
    const chain = issuer === this.self.peerId ? this.#chain : chainTo(this.genesis, issuer, certificateOf, isGranted)
    return isGranted(issuer) && !this.#allows(chain, issued) ? [] : chain
  }

  /** Whether the last node of a chain can add a link that gives this. */
  #allows(chain: readonly Certificate[], grant: Grant): boolean {
    const last = chain.at(-1)
    return chain.length < MAX_CHAIN_DEPTH && (last === undefined || brokenBy(this.genesis, last, grant) === undefined)
  }

  /** Also checks that this node is still a member, because a former member's signature is worthless. */
  #requireToGive(grant: Grant): void {
    checkChain(this.genesis, this.#chain, peerIdFromPrivateKey(this.#key), this.#clock.now(), () => true)
    const isGranted = this.#record?.isGranted(this.self.peerId) === true
    if (isGranted && brokenBy(this.genesis, granteeIn(this.self.cell), grant) === undefined) return
    if (brokenBy(this.genesis, this.self, grant) !== undefined) throw refuse('E_TICKET_RIGHTS')
    if (this.#chain.length >= MAX_CHAIN_DEPTH) throw refuse('E_CERT_DEPTH')
  }
}

function orUndefined<T>(attempt: () => T): T | undefined {
  try {
    return attempt()
  } catch {
    return undefined
  }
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
