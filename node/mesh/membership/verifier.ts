import { setTimeout as delay } from 'node:timers/promises'
import type { PeerId } from '@libp2p/interface'
import type { Policy, Resolution } from '../../../consensus/chain/types.ts'
import {
  ANY_ROOT,
  brokenBy,
  checkChain,
  founderOf,
  meshIdOf,
  refuse,
  type Certificate,
  type Genesis,
  type Hello,
  type IsGranted,
  type Member,
} from '../../../protocols/admission/index.ts'
import { codeOf } from '../../../protocols/shared/errors.ts'
import type { WallClock } from '../../base/host/wall-clock.ts'
import type { CellRecord } from './cell-record.ts'
import { Crossings } from './roster/crossings.ts'
import { foundResolutionName } from './found-resolution.ts'
import { Issuers, until, type IssuerNetwork } from './issuers.ts'
import { LearnedEntries, type Entry, type RosterNetwork } from './roster/learned-entries.ts'
import { descends, isSound } from './lineage.ts'
import type { OwnRoster } from './roster/own-roster.ts'
import type { MeshRevocations, MeshView } from './roster/revocations.ts'
import { entryOf, signatureOf } from './roster/short-entry.ts'
import type { LedgerStore } from './ticket-ledger.ts'

/** A node that has just started waits this long for its network; the whole handshake has 10 s. */
const NETWORK_WAIT_MS = 3_000
/** The members that a node knows have this long to connect before it believes a lineage. */
const CUT_OFF_MS = 5_000
/** The refusals of a certificate chain that the roster can overrule. */
const DOUBTS = new Set(['E_CERT_REVOKED', 'E_CERT_NOT_FROM_GENESIS', 'E_CERT_RIGHTS', 'E_CERT_CROSSES_CELLS'])

export type PeerNetwork = IssuerNetwork & RosterNetwork
export type Credentials = Pick<Hello, 'chain' | 'lineage'>
export type ChainView = MeshView & { height?: number; policy?: Partial<Policy>; resolutions?: readonly Resolution[] }
type Entries = (peerId: string) => Entry | undefined

/** `basis` is `unchecked` if no signer of the peer's cell could be asked whether it has left. */
export interface Verdict {
  member: Member
  basis: 'checked' | 'unchecked' | 'lineage'
}

export interface VerifierInit {
  genesis: Genesis
  self: Member
  chain: readonly Certificate[]
  store: LedgerStore
  clock: WallClock
  revocations: MeshRevocations | undefined
  /** Resolves when peers can be asked. Without it, this node relies on what it knows itself. */
  network: Promise<PeerNetwork> | undefined
  record: () => CellRecord | undefined
  member: (peerId: string) => Member | undefined
  fatal: (error: unknown) => void
}

/** Decides whether a peer's certificates make it a member now (protocols/admission/spec.md, "The roster"). */
export class Verifier {
  /** Set on a full node as soon as it has opened its cell's state. */
  roster: OwnRoster | undefined
  /** Whether a node that this one could not verify has claimed to be a full node of its cell. */
  hasMetUnknownFellow = false
  readonly crossings: Crossings
  readonly #init: VerifierInit
  readonly #issuers: Issuers
  readonly #learned: LearnedEntries
  /** The cells to which a certificate chain from a founder has given the right `found`. */
  readonly #founding = new Set<string>()
  #view: ChainView | undefined
  #network: { peers: PeerNetwork; since: number } | undefined

  constructor(init: VerifierInit) {
    const { genesis, self, chain, store, network, member, fatal } = init
    const isRevoked = (peerId: string, cell: string): boolean => this.isRevoked(peerId, cell)
    this.#init = init
    this.#issuers = new Issuers({
      store,
      self,
      member,
      isRevoked,
      network,
      chain: founderOf(genesis, chain[0]?.issuer ?? '') === undefined ? chain : [],
      isGranted: (peerId) => init.record()?.isGranted(peerId) === true,
    })
    this.#learned = new LearnedEntries({
      store,
      isRevoked,
      fatal,
      self: self.peerId,
      signersOf: (cell) => this.signersOf(cell),
      mayIssue: (peerId, cell) => this.#issuers.mayIssue(peerId, cell),
    })
    this.crossings = new Crossings({
      genesis,
      chain,
      isRevoked,
      now: () => init.clock.latest(),
      cellOf: (peerId) => this.#cellOfIssuer(peerId),
      isOperator: (cell) => this.isOperator(cell),
      knowsAny: (cell, peerIds) => this.#knowsAny(cell, peerIds),
    })
    void network?.then((peers) => (this.#network = { peers, since: performance.now() }))
  }

  noteRecord(view: ChainView): void {
    if (this.#view?.height !== undefined && view.height === this.#view.height + 1)
      for (const { cell } of view.operators) if (!this.isOperator(cell)) this.crossings.noteAdmitted(cell, view.time)
    this.#view = view
    this.#issuers.noteRecord(view)
  }

  readonly isGranted: IsGranted = (peerId, cell) => this.#issuers.has(peerId, cell)

  signersOf(cell: string): string[] {
    return this.#issuers.membersOf(cell)
  }

  isOperator(cell: string): boolean {
    return (this.#view ?? this.#init.genesis).operators.some((operator) => operator.cell === cell)
  }

  /** @param cell - the peer's cell, or undefined to ask only this node's cell */
  isRevoked(peerId: string, cell: string | undefined): boolean {
    return this.#isRevokedHere(peerId, cell) || this.#init.revocations?.isRevoked(peerId, cell) === true
  }

  /** Whether the members that this node knows are beyond the trusting period. */
  get isExpired(): boolean {
    const { time = 0, policy: { trustingMs = Infinity, idleEpochMs = 0 } = {} } = this.#view ?? {}
    return this.#init.clock.latest() - time > Math.max(trustingMs, 3 * idleEpochMs)
  }

  /** Whether this node does not lead its cell, and reaches neither a full node of its cell nor a signer, apart from this peer. */
  isCutOff(apartFrom?: string): boolean {
    const { self, member } = this.#init
    if (this.#network === undefined || performance.now() - this.#network.since < CUT_OFF_MS) return false
    const isLifeline = (peerId: string): boolean => {
      const { role, cell = '' } = member(peerId) ?? {}
      return peerId !== apartFrom && role === 'full' && (cell === self.cell || this.signersOf(cell).includes(peerId))
    }
    return this.roster?.isLeader !== true && !this.#network.peers.connected().some(isLifeline)
  }

  /** @throws {CodedError} E_CERT_REVOKED if the peer was revoked, or a certificate of its chain is void */
  requireGoodStatus(peerId: string, chain: readonly Certificate[]): void {
    const isOut = this.isRevoked(peerId, this.#cellOf(peerId, chain)) || chain.some((_, at) => this.#isVoid(chain, at))
    if (isOut || this.crossings.isWithdrawn(chain)) throw refuse('E_CERT_REVOKED')
  }

  /** @throws {CodedError} as `checkChain`; E_CERT_REVOKED, E_MEMBER_LEFT */
  async verify(remote: PeerId, { chain: shown = [], lineage = [] }: Credentials): Promise<Verdict> {
    const { genesis, clock } = this.#init
    const peerId = remote.toString()
    const chain = linksThatCount(genesis, peerId, shown)
    const prove = (): Member => {
      this.requireGoodStatus(peerId, chain)
      return checkChain(genesis, chain, remote, clock.latest(), this.isGranted)
    }
    await this.#learned.load()
    let verdict: Verdict
    try {
      verdict = { member: prove(), basis: 'checked' }
    } catch (error) {
      const isOpen = DOUBTS.has(codeOf(error)) && !this.isRevoked(peerId, this.#cellOf(peerId, chain))
      const claimed = isOpen
        ? orUndefined(() => checkChain(genesis, chain, remote, clock.latest(), ANY_ROOT))
        : undefined
      const vouched =
        claimed && (await this.#vouch(claimed, { chain, lineage }, codeOf(error), () => orUndefined(prove)))
      if (vouched === undefined) throw error
      verdict = vouched
    }
    const isAccepted = await this.crossings.requireAccepted(chain)
    const isChecked = (await this.#requireNotLeft(verdict.member, chain)) && isAccepted
    if (verdict.basis !== 'lineage') this.#requireIssuerEntitled(verdict.member, chain)
    await this.#requireInviterNotLeft(chain)
    this.#noteFounding([...lineage, ...chain])
    if (this.#isFellow(verdict.member)) this.hasMetUnknownFellow = false
    if (this.#isLost(chain)) this.roster?.adopt(chain.at(-1)!)
    return isChecked || verdict.basis === 'lineage' ? verdict : { ...verdict, basis: 'unchecked' }
  }

  /** Whether this node knows, without asking anybody, that a node has left its cell. */
  isKnownAsLeft(peerId: string, cell: string): boolean {
    return this.#entriesOf(cell)(peerId)?.status === 'left'
  }

  /** Asks a connected signer of this node's cell about a member. @returns whether that member is known to have left */
  async hasLeft(peerId: string): Promise<boolean> {
    const { cell } = this.#init.self
    await this.#learned.load()
    if (this.#network !== undefined) await this.#learned.check(this.#network.peers, cell, [peerId])
    return this.#learned.get(cell, peerId)?.status === 'left'
  }

  /** Looks for another reason to admit a peer whose certificates fit together, but prove nothing by themselves. */
  async #vouch(
    claimed: Member,
    credentials: Credentials,
    doubt: string,
    prove: () => Member | undefined,
  ): Promise<Verdict | undefined> {
    const { peerId, cell, role } = claimed
    const chain = credentials.chain ?? []
    const isVoid = doubt === 'E_CERT_REVOKED'
    const isRootUnknown = founderOf(this.#init.genesis, chain[0]?.issuer ?? '') === undefined
    const known = (): Member | undefined => {
      const isCommitted = isEntryOf(this.#entriesOf(cell)(peerId), chain.at(-1))
      // The chain may still list a member of an earlier generation, so a node with the state does not go by the list.
      const isListed = this.signersOf(cell).includes(peerId) && !(isVoid && this.#hasStateOf(cell))
      const isVouchedFor = role === 'full' && (isListed || (!isVoid && this.#isTrusted(claimed)))
      return prove() ?? (isCommitted ? claimed : isVouchedFor ? { ...claimed, rights: [] } : undefined)
    }
    const isKnown = (): boolean => known() !== undefined
    if (!isKnown()) {
      const grants = isRootUnknown ? [this.#issuers.learn(cell, chain[0]!.issuer, isKnown)] : []
      await until(isKnown, [...grants, this.#confirm(cell, peerId)])
    }
    const member = known() ?? ((await this.#isFounded(chain, isVoid)) ? claimed : undefined)
    if (member !== undefined) return { member, basis: 'checked' }
    if (!isVoid && this.#descends(claimed, credentials)) return { member: { ...claimed, rights: [] }, basis: 'lineage' }
    if (this.#isFellow(claimed)) this.hasMetUnknownFellow = true
    return undefined
  }

  /** The first node of a new cell knows nobody but its inviter. */
  #isTrusted({ peerId, cell }: Member): boolean {
    const { self, chain } = this.#init
    return this.#issuers.has(peerId, cell) || (peerId === chain.at(-1)?.issuer && !this.isOperator(self.cell))
  }

  async #confirm(cell: string, peerId: string): Promise<void> {
    const coming = this.#init.network
    if (coming === undefined || this.#hasStateOf(cell) || !this.isOperator(cell)) return
    const network = await Promise.race([coming, delay(NETWORK_WAIT_MS, undefined, { ref: false })])
    if (network !== undefined) await this.#learned.confirm(network, cell, peerId)
  }

  /** Whether the chain is the certificate of a cell that is no operator yet, from a member that was given `found`. */
  async #isFounded(chain: readonly Certificate[], isVoid: boolean): Promise<boolean> {
    const { genesis, self, record } = this.#init
    const [first] = chain
    if (first === undefined || chain.length > 1 || this.isOperator(first.cell)) return false
    if (first.cell !== self.cell && record()?.isCommitted(first) === true) return true
    const { issuer } = first
    const cell = this.#cellOfIssuer(issuer)
    if (isVoid || cell === undefined || cell === first.cell) return false
    await this.#confirm(cell, issuer)
    const entry = this.#entriesOf(cell)(issuer)
    const isEntitled = entry?.status === 'active' && brokenBy(genesis, { ...entry, cell }, first) === undefined
    return isEntitled && !this.isRevoked(issuer, cell) && this.#holdsFound(cell)
  }

  #cellOfIssuer(issuer: string): string | undefined {
    const listed = this.#view?.operators.find(({ cell }) => this.signersOf(cell).includes(issuer))
    return (listed ?? this.#init.member(issuer))?.cell
  }

  async #knowsAny(cell: string, peerIds: string[]): Promise<boolean | undefined> {
    const entries = this.#entriesOf(cell)
    if (peerIds.some((one) => this.signersOf(cell).includes(one) || entries(one) !== undefined)) return true
    if (this.#hasStateOf(cell)) return false
    const answer = this.#network && (await this.#learned.check(this.#network.peers, cell, peerIds))
    return answer && answer.entries.size > 0
  }

  /** A node that has left and returned may have kept a certificate with rights that it no longer has. */
  #requireIssuerEntitled({ peerId, cell }: Member, chain: readonly Certificate[]): void {
    if (!this.#hasStateOf(cell) || this.roster!.entry(peerId) !== undefined) return
    const issuer = chain.map((link) => this.roster!.entry(link.issuer)).findLast(Boolean)
    if (issuer?.status === 'active' && issuer.certificate !== undefined && !issuer.rights.includes('issue'))
      throw refuse('E_CERT_RIGHTS', 'its issuer may no longer invite, and the cell does not know it')
  }

  /** A cell can write anything into its roster, so the roster only says which member has a right that the cell holds. */
  #holdsFound(cell: string): boolean {
    const { genesis, self } = this.#init
    const isGiven = this.#view?.resolutions?.some(({ name }) => name === foundResolutionName(cell)) === true
    return isGiven || this.#founding.has(cell) || [self, ...genesis.operators].some((one) => one.cell === cell)
  }

  #noteFounding(links: readonly Certificate[]): void {
    let issuer: Member | undefined = founderOf(this.#init.genesis, links[0]?.issuer ?? '')
    for (const link of links) {
      const isWorth = link.rights.includes('found') && link.issuer === issuer?.peerId
      if (
        !isWorth ||
        link.mesh !== meshIdOf(this.#init.genesis) ||
        brokenBy(this.#init.genesis, issuer!, link) !== undefined
      )
        return
      if (this.isOperator(link.cell) && !this.#holdsFound(link.cell)) {
        if (!links.slice(0, links.indexOf(link) + 1).every(isSound)) return
        this.#founding.add(link.cell)
      }
      issuer = { ...link, peerId: link.subject }
    }
  }

  #descends(claimed: Member, { chain = [], lineage = [] }: Credentials): boolean {
    const { self, genesis, chain: own } = this.#init
    const { peerId, cell } = claimed
    const isReturning = this.#isFellow(claimed) && this.isCutOff(peerId) && !this.isExpired
    if (!isReturning && !this.#isLost(chain)) return false
    const entries = this.#entriesOf(cell)
    const isGone = (one: string): boolean => this.isRevoked(one, cell) || entries(one)?.status === 'left'
    const isKnown = (one: string): boolean => {
      if (this.#hasStateOf(cell)) return entries(one)?.role === 'full'
      const founder = founderOf(genesis, one)
      const isIssuer = own.some(
        (link, at) => link.issuer === one && (own[at - 1]?.cell ?? founder?.cell ?? cell) === cell,
      )
      return isIssuer || this.signersOf(self.cell).includes(one)
    }
    return descends([...lineage, ...chain], { isGone, isActive: (one) => isKnown(one) && !isGone(one) })
  }

  /** Whether the chain is that of a node of this cell that may have joined after the state was saved. */
  #isLost(chain: readonly Certificate[]): boolean {
    const last = chain.at(-1)
    if (last?.cell !== this.#init.self.cell || this.roster?.mayHaveLost(last) !== true) return false
    return founderOf(this.#init.genesis, last.subject) === undefined && this.roster.entry(last.subject) === undefined
  }

  /**
   * @returns whether the answer rests on the chain's list, on this node's state or on a signer's answer
   * @throws {CodedError} E_MEMBER_LEFT
   */
  async #requireNotLeft({ peerId, cell, role }: Member, chain: readonly Certificate[]): Promise<boolean> {
    const [last, signers] = [chain.at(-1), this.signersOf(cell)]
    const issuers = chain.map(({ issuer }) => issuer).reverse()
    let entries = this.#entriesOf(cell)
    let isChecked = true
    if (!this.#hasStateOf(cell)) {
      if (signers.length === 0 || signers.includes(role === 'full' ? peerId : (last?.issuer ?? peerId))) return true
      const answer = this.#network && (await this.#learned.check(this.#network.peers, cell, [peerId, ...issuers]))
      entries = (one) => newerOf(answer?.entries.get(one), this.#learned.get(cell, one))
      isChecked = answer !== undefined
    }
    const entry = entries(peerId)
    const isLeft = entry?.status === 'left' || (role === 'full' && entry !== undefined && entry.role !== 'full')
    if (isLeft && !this.#hasReturned(peerId, entry, last, entries)) throw refuse('E_MEMBER_LEFT')
    // Whoever the cell does not know counts as far as the nearest issuer that it knows.
    const issuer = entry === undefined && isChecked ? issuers.map(entries).find(Boolean) : undefined
    if (issuer?.status === 'left') throw refuse('E_MEMBER_LEFT', 'its issuer has left, and the cell does not know it')
    return isChecked
  }

  /**
   * A cell that is no operator has no roster, so its nodes count as far as the member that invited that cell. A node
   * without the inviter's state goes by the date of the certificate, as it does after a revocation.
   *
   * @throws {CodedError} E_MEMBER_LEFT
   */
  async #requireInviterNotLeft(chain: readonly Certificate[]): Promise<void> {
    const at = chain.findIndex(({ cell }) => !this.isOperator(cell))
    if (at === -1 || this.isOperator(chain.at(-1)!.cell)) return
    const cell = (chain[at - 1] ?? founderOf(this.#init.genesis, chain[at]!.issuer))?.cell
    if (cell === undefined) return
    const links = chain.slice(0, at + 1).reverse()
    const issuers = links.map(({ issuer }) => issuer)
    const hasState = this.#hasStateOf(cell)
    if (!hasState && this.signersOf(cell).includes(issuers[0]!)) return
    if (!hasState && this.#network !== undefined) await this.#learned.check(this.#network.peers, cell, issuers)
    for (const link of links) {
      const entry = this.#entriesOf(cell)(link.issuer)
      if (entry === undefined) continue
      const isCommitted = hasState ? this.#init.record()?.isCommitted(link) : undefined
      if (entry.status !== 'left' || (isCommitted ?? link.issued <= entry.since)) return
      throw refuse('E_MEMBER_LEFT', 'it was invited by a node that had left')
    }
  }

  /** Whether a node has joined again since the entry was written, or has admitted this node since. */
  #hasReturned(peerId: string, entry: Entry, last: Certificate | undefined, entries: Entries): boolean {
    const own = this.#init.chain.at(-1)
    if (own?.issuer === peerId && own.issued > entry.since && !this.#hasStateOf(own.cell)) return true
    if (last?.subject !== peerId || last.issuer === peerId || last.issued <= entry.since) return false
    const issuer = entries(last.issuer)
    const isCurrent =
      issuer === undefined ? this.signersOf(last.cell).includes(last.issuer) : issuer.status === 'active'
    return isCurrent && (issuer?.role ?? 'full') === 'full' && signatureOf(last) !== entry.signature && isSound(last)
  }

  #entriesOf(cell: string): Entries {
    if (!this.#hasStateOf(cell)) return (peerId) => this.#learned.get(cell, peerId)
    return (peerId) => {
      const entry = this.roster!.entry(peerId)
      return entry && entryOf(entry)
    }
  }

  #hasStateOf(cell: string): boolean {
    return cell === this.#init.self.cell && this.roster?.hasState === true
  }

  #isFellow({ cell, role }: Member): boolean {
    return cell === this.#init.self.cell && role === 'full'
  }

  #cellOf(peerId: string, chain: readonly Certificate[]): string | undefined {
    return founderOf(this.#init.genesis, peerId)?.cell ?? chain.at(-1)?.cell
  }

  /** A cell revokes its own nodes, and those of a cell that is no operator and so cannot do that itself. */
  #isRevokedHere(peerId: string, cell: string | undefined): boolean {
    if ((this.roster ?? this.#init.record())?.isRevoked(peerId) !== true) return false
    return cell === undefined || cell === this.#init.self.cell || !this.isOperator(cell)
  }

  /**
   * A revoked member's certificate counts only if the cell had committed it, because its date proves nothing. This node
   * does not know what another cell committed, so the chain decides for those.
   */
  #isVoid(chain: readonly Certificate[], at: number): boolean {
    const { genesis, revocations, record } = this.#init
    const certificate = chain[at]!
    // The cell has forgotten the certificate of a revoked member. The next link, which that member signed, decides.
    if (at < chain.length - 1 && this.isRevoked(certificate.subject, certificate.cell)) return false
    const issuerCell = (at === 0 ? founderOf(genesis, certificate.issuer) : chain[at - 1])?.cell ?? certificate.cell
    // Nor does the chain remember a member that has left. A later link to a current member makes up for that.
    const isOfMember = ({ subject, cell }: Certificate) =>
      cell === certificate.cell && this.signersOf(cell).includes(subject)
    const isDoubtful =
      this.#isRevokedHere(certificate.issuer, issuerCell) ||
      (revocations?.isVoid(certificate, issuerCell) === true && !chain.slice(at + 1).some(isOfMember))
    return isDoubtful && record()?.isCommitted(certificate) !== true
  }
}

/** `checkChain` does not read the chain of a founder, so only the certificate with which it has joined again counts. */
function linksThatCount(genesis: Genesis, peerId: string, chain: Certificate[]): Certificate[] {
  const founder = founderOf(genesis, peerId)
  if (founder === undefined) return chain
  const isOwn = ({ subject, cell, mesh }: Certificate): boolean =>
    subject === peerId && cell === founder.cell && mesh === meshIdOf(genesis)
  return chain.slice(-1).filter((link) => isOwn(link) && isSound(link))
}

function newerOf(told: Entry | undefined, kept: Entry | undefined): Entry | undefined {
  return told === undefined || (kept !== undefined && kept.since > told.since) ? kept : told
}

function isEntryOf(entry: Entry | undefined, certificate: Certificate | undefined): boolean {
  return entry?.status === 'active' && certificate !== undefined && entry.signature === signatureOf(certificate)
}

export function orUndefined<T>(attempt: () => T): T | undefined {
  try {
    return attempt()
  } catch {
    return undefined
  }
}
