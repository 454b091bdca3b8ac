import { setTimeout as delay } from 'node:timers/promises'
import type { PeerId } from '@libp2p/interface'
import { isBeyondTrust } from '../../../consensus/chain/age.ts'
import type { Policy, Resolution } from '../../../consensus/chain/types.ts'
import {
  brokenBy,
  founderOf,
  meshIdOf,
  type Certificate,
  type Genesis,
  type Hello,
  type Member,
} from '../../../protocols/admission/index.ts'
import { codeOf } from '../../../protocols/shared/errors.ts'
import { BoundedMap } from '../../../protocols/shared/bounded.ts'
import type { WallClock } from '../../base/host/wall-clock.ts'
import type { CellRecord } from './cell-record.ts'
import { CarriedKeys, type CarriedKey } from './roster/carried-keys.ts'
import { foundResolutionName } from './found-resolution.ts'
import { Issuers, until, type IssuerNetwork } from './issuers.ts'
import { LearnedEntries, type Entry, type RosterNetwork } from './roster/learned-entries.ts'
import { isSound } from './lineage.ts'
import { isFellow } from './of-cell.ts'
import type { SeatView } from './roster/former-operators.ts'
import { HeldNodes } from './roster/held-nodes.ts'
import type { OwnRoster } from './roster/own-roster.ts'
import type { MeshRevocations, MeshView } from './roster/revocations.ts'
import { entryOf } from './roster/short-entry.ts'
import type { LedgerStore } from './ticket-ledger.ts'
import { isCutOff, isEntryFor, judge, listCrossings, wasLost } from './verdict.ts'
import type { Admitted, Claim, Facts, Question, Reach, Refused } from './verdict.ts'

/** A node that has just started waits this long for its network; the whole handshake has 10 s. */
const NETWORK_WAIT_MS = 3_000
const BRIEF_MS = 600_000
const MAX_INVITED = 1024
const MAX_REFUSED = 64
const REFUSAL_NEWS_MS = 600_000

export type PeerNetwork = IssuerNetwork & RosterNetwork
export type Credentials = Pick<Hello, 'chain' | 'lineage'>
export type ChainView = MeshView & SeatView & { policy?: Partial<Policy>; resolutions?: readonly Resolution[] }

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
  isUnchecked: (peerId: string) => boolean
  fatal: (error: unknown) => void
}

/** Keeps the facts by which verdict.ts judges peers, and asks the questions that a verdict leaves open. */
export class Verifier implements Facts {
  readonly genesis: Genesis
  readonly self: Member
  readonly ownChain: readonly Certificate[]
  /** Set on a full node as soon as it has opened its cell's state. */
  roster: OwnRoster | undefined
  isAcceptedByCell = (_peerId: string): boolean => false
  readonly carried: CarriedKeys
  /** The full nodes that this node has refused and not admitted since, oldest first. `at` is monotonic. */
  readonly refused = new BoundedMap<string, { claimed: Member; kind: Refused['kind']; code: string; at: number }>(
    MAX_REFUSED,
  )
  readonly held: HeldNodes = new HeldNodes(this)
  readonly #admitted = new Map<string, number>()
  /** The cells whose nodes have shown another cell's invitation. */
  readonly #invited = new Set<string>()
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
    this.genesis = genesis
    this.self = self
    this.ownChain = chain
    this.carried = new CarriedKeys(store)
    this.#issuers = new Issuers({
      store,
      self,
      member: (peerId) => (init.isUnchecked(peerId) ? undefined : member(peerId)),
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
    void network?.then((peers) => (this.#network = { peers, since: performance.now() }))
  }

  noteRecord(view: ChainView): void {
    if (this.#view?.height !== undefined && view.height === this.#view.height + 1)
      for (const { cell } of view.operators) if (!this.isOperator(cell)) this.#admitted.set(cell, view.time)
    this.#view = view
    this.#issuers.noteRecord(view)
    const isSettled = ({ peerId, cell, briefFrom }: CarriedKey): boolean => {
      if (this.isRevoked(peerId, cell)) return true
      if (briefFrom !== undefined) return Math.abs(briefFrom - this.now) > BRIEF_MS
      const isActive = !this.hasState(cell) || this.roster!.entry(peerId)?.status === 'active'
      return isActive && this.signersOf(cell).includes(peerId)
    }
    this.carried.drop(isSettled).catch(this.#init.fatal)
  }

  get now(): number {
    return this.#init.clock.latest()
  }

  readonly isGranted = (peerId: string, cell: string): boolean => this.#issuers.has(peerId, cell)

  signersOf(cell: string): string[] {
    return this.#issuers.membersOf(cell)
  }

  get operators(): string[] {
    return (this.#view ?? this.#init.genesis).operators.map(({ cell }) => cell)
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
    return isBeyondTrust(this.#init.clock.latest() - time, { trustingMs, idleEpochMs })
  }

  isCutOff(): boolean {
    return isCutOff(this)
  }

  readReach(): Reach {
    const { peers, since = performance.now() } = this.#network ?? {}
    const connected = peers?.connected().map((peerId) => ({ peerId, cell: this.#init.member(peerId)?.cell ?? '' }))
    const leader = this.roster?.isLeader === true ? this.self.peerId : this.roster?.leader
    return { onlineMs: performance.now() - since, connected: connected ?? [], leader }
  }

  hasState(cell: string): boolean {
    return cell === this.self.cell && this.roster?.hasState === true
  }

  findEntry(cell: string, peerId: string): Entry | undefined {
    if (!this.hasState(cell)) return this.#learned.get(cell, peerId)
    const entry = this.roster!.entry(peerId)
    return entry && entryOf(entry)
  }

  isCommitted(certificate: Certificate): boolean | undefined {
    return this.#init.record()?.isCommitted(certificate)
  }

  mayHaveLost(certificate: Certificate): boolean {
    return this.roster?.mayHaveLost(certificate) === true
  }

  findCell(peerId: string): string | undefined {
    const listed = this.#view?.operators.find(({ cell }) => this.signersOf(cell).includes(peerId))
    return (listed ?? this.#init.member(peerId))?.cell
  }

  findAdmissionTime(cell: string): number | undefined {
    return this.#admitted.get(cell)
  }

  findRevocationTime(peerId: string, cell: string | undefined): number | undefined {
    return this.#isRevokedHere(peerId, cell) ? 0 : this.#init.revocations?.findTime(peerId, cell)
  }

  /** Stores an accepted line. A brief one only lets this node reach the members that it is about to join. */
  async carry(key: Omit<CarriedKey, 'since' | 'briefFrom'>, isBrief: boolean): Promise<void> {
    const { addresses = [] } = this.findLine(key.peerId) ?? {}
    const since = this.findEntry(key.cell, key.peerId)?.since ?? 0
    await this.carried.add({ ...key, since, ...(isBrief && { briefFrom: this.now, addresses }) })
  }

  findLine(peerId: string): CarriedKey | undefined {
    return this.carried.all.find((one) => one.peerId === peerId)
  }

  /** Whether this node has met nodes of the cell that are members only by another cell's invitation. */
  isInvited(cell: string): boolean {
    return this.#invited.has(cell) && !this.isOperator(cell)
  }

  /** Whether this node knows, without asking anybody, that a node has left its cell. */
  isKnownAsLeft(peerId: string, cell: string): boolean {
    return this.findEntry(cell, peerId)?.status === 'left'
  }

  /** Asks a connected signer of this node's cell about a member. @returns whether that member is known to have left */
  async hasLeft(peerId: string): Promise<boolean> {
    const { cell } = this.self
    await this.#learned.load()
    if (this.#network !== undefined) await this.#learned.check(this.#network.peers, cell, [peerId])
    return this.#learned.get(cell, peerId)?.status === 'left'
  }

  /** Stores the entries of a cell's full nodes, so that those which do not sign are still known when the signers are lost. */
  async learnFullNodes(cell: string): Promise<void> {
    await this.#learned.load()
    if (this.#network !== undefined && !this.hasState(cell)) await this.#learned.survey(this.#network.peers, cell)
  }

  /** @throws {CodedError} as `checkChain`; E_CERT_REVOKED, E_MEMBER_LEFT */
  async verify(peer: PeerId, { chain: shown = [], lineage = [] }: Credentials): Promise<Admitted> {
    const chain = linksThatCount(this.genesis, peer.toString(), shown)
    const claim = { peer, chain, lineage, answers: new Map<string, Entry | undefined>() }
    const asked = new Set<string>()
    await Promise.all([this.#learned.load(), this.carried.load()])
    for (;;) {
      const { questions, ...verdict } = judge(this, claim)
      const question = questions.find((one) => !asked.has(JSON.stringify(one)))
      if (question === undefined) return 'member' in verdict ? this.#admit(verdict, claim) : this.#refuse(verdict)
      asked.add(JSON.stringify(question))
      if (question.kind === 'confirm') await this.#confirm(question, claim)
      else await this.#check(question, claim.answers)
    }
  }

  async #check(
    { cell, peerIds }: Question & { kind: 'check' },
    answers: Map<string, Entry | undefined>,
  ): Promise<void> {
    const answer = this.#network && (await this.#learned.check(this.#network.peers, cell, peerIds))
    if (answer !== undefined) for (const peerId of peerIds) answers.set(`${cell}/${peerId}`, answer.entries.get(peerId))
  }

  async #confirm({ cell, peerId, grantee }: Question & { kind: 'confirm' }, claim: Claim): Promise<void> {
    const isAnswered = (): boolean => !judge(this, claim).questions.some(({ kind }) => kind === 'confirm')
    const confirmEntry = async (): Promise<void> => {
      const coming = this.#init.network
      if (coming === undefined || this.hasState(cell) || !this.isOperator(cell)) return
      const network = await Promise.race([coming, delay(NETWORK_WAIT_MS, undefined, { ref: false })])
      if (network !== undefined) await this.#learned.confirm(network, cell, peerId)
    }
    await until(isAnswered, [...(grantee ? [this.#issuers.learn(cell, grantee, isAnswered)] : []), confirmEntry()])
  }

  #admit(verdict: Admitted, { chain, lineage, answers }: Claim): Admitted {
    const { peerId, cell, role } = verdict.member
    this.refused.delete(peerId)
    if (verdict.ground === 'line') return (this.held.forget(peerId), verdict)
    this.held.admit(verdict.member, chain.at(-1))
    for (const { link } of listCrossings(this, chain))
      if (this.#invited.size < MAX_INVITED) this.#invited.add(link.cell)
    this.#noteFounding([...lineage, ...chain])
    if (wasLost(this, chain) && !this.held.has(peerId)) this.roster?.adopt(chain.at(-1)!)
    const entry = role === 'full' ? this.findEntry(cell, peerId) : undefined
    // A node that sets its state aside must still know the members that it has to ask for a new one.
    if (entry?.status === 'active' && this.hasState(cell)) void this.#learned.keep(cell, peerId, entry)
    const isNew = isEntryFor(answers.get(`${cell}/${peerId}`), chain.at(-1)) && !isEntryFor(entry, chain.at(-1))
    if (role === 'full' && isNew) void this.#learned.confirm(this.#network!.peers, cell, peerId, { mayDial: false })
    return verdict
  }

  /** Lists the nodes of this cell that its restored or recovered state does not know, and that have tried to connect. */
  listNewcomers(): Certificate[] {
    return this.held.listNewcomers()
  }

  #refuse({ kind, claimed, error }: Refused): never {
    if (claimed?.role !== 'full') throw error
    this.refused.renew(claimed.peerId, { claimed, kind, code: codeOf(error), at: performance.now() })
    throw error
  }

  /** Whether a node that this one could not verify has lately claimed to be a full node of its cell. */
  get hasMetUnknownFellow(): boolean {
    const recent = this.refused.values().filter(({ at }) => performance.now() - at < REFUSAL_NEWS_MS)
    return recent.some(({ kind, claimed }) => kind === 'unproven' && isFellow(this.self, claimed))
  }

  /** A cell can write anything into its roster, so the roster only says which member has a right that the cell holds. */
  holdsFound(cell: string): boolean {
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
      if (this.isOperator(link.cell) && !this.holdsFound(link.cell)) {
        if (!links.slice(0, links.indexOf(link) + 1).every(isSound)) return
        this.#founding.add(link.cell)
      }
      issuer = { ...link, peerId: link.subject }
    }
  }

  /** A cell revokes its own nodes, and those of a cell that is no operator and so cannot do that itself. */
  #isRevokedHere(peerId: string, cell: string | undefined): boolean {
    if ((this.roster ?? this.#init.record())?.isRevoked(peerId) !== true) return false
    return cell === undefined || cell === this.#init.self.cell || !this.isOperator(cell)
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
