// Decides whether a peer is a member now (protocols/admission/spec.md, "The roster"). Nothing here waits, asks or writes:
// verifier.ts gathers the facts, asks the questions that a verdict leaves open, and judges again.
import type { PeerId } from '@libp2p/interface'
import {
  ANY_ROOT,
  brokenBy,
  checkChain,
  founderOf,
  refuse,
  type Certificate,
  type Genesis,
  type Member,
} from '../../../protocols/admission/index.ts'
import { codeOf } from '../../../protocols/shared/errors.ts'
import { assertInvariant } from '../../../protocols/shared/invariant.ts'
import { descends, isSound } from './lineage.ts'
import { isFellow } from './of-cell.ts'
import type { Entry } from './roster/learned-entries.ts'
import { signatureOf } from './roster/short-entry.ts'

/** The refusals of a certificate chain that other facts can overrule. */
const DOUBTS = new Set(['E_CERT_REVOKED', 'E_CERT_NOT_FROM_GENESIS', 'E_CERT_RIGHTS', 'E_CERT_CROSSES_CELLS'])
/** The other first nodes of a new operator have this long to join its cell. */
const FOUNDING_MS = 86_400_000
/** The members that a node knows have this long to connect before it believes a lineage. */
const CUT_OFF_MS = 5_000

/** Whom this node reaches at one moment. */
export interface Reach {
  /** How long this node has had its network. */
  readonly onlineMs: number
  readonly connected: readonly { readonly peerId: string; readonly cell: string }[]
  /** The leader that this node follows in its cell, which may be this node. */
  readonly leader: string | undefined
}

/** What this node knows. Every method only looks something up. */
export interface Facts {
  readonly genesis: Genesis
  readonly self: Member
  readonly ownChain: readonly Certificate[]
  readonly now: number
  /** The cells of the operators. */
  readonly operators: readonly string[]
  /** Whether the last epoch here is beyond the trusting period. */
  readonly isExpired: boolean
  /** Whether this node has the agreed state of the cell, whose word is then the last one. */
  hasState(cell: string): boolean
  /** The roster's entry, from the state or as this node has learned it. */
  findEntry(cell: string, peerId: string): Entry | undefined
  /** Whether this node's cell has committed the certificate; undefined if this node takes no part in its cell. */
  isCommitted(certificate: Certificate): boolean | undefined
  /** Whether the certificate dates from the time that this node's cell lost in its last recovery. */
  mayHaveLost(certificate: Certificate): boolean
  isOperator(cell: string): boolean
  signersOf(cell: string): string[]
  findCell(peerId: string): string | undefined
  /** When the cell became an operator, if this process has seen that epoch. */
  findAdmissionTime(cell: string): number | undefined
  isRevoked(peerId: string, cell: string | undefined): boolean
  /** When this node learned of a revocation. It is 0 if its own state has it, because no date counts against the state. */
  findRevocationTime(peerId: string, cell: string | undefined): number | undefined
  isGranted(peerId: string, cell: string): boolean
  holdsFound(cell: string): boolean
  /** The line with this key that this node's operator has accepted, and the `since` that the key's entry had then. */
  findLine(peerId: string): { readonly cell: string; readonly since: number } | undefined
  /** Whether this node's cell has named the key in its request for a recovery of the chain. */
  isAcceptedByCell(peerId: string): boolean
  readReach(): Reach
}

export interface Claim {
  readonly peer: PeerId
  readonly chain: readonly Certificate[]
  readonly lineage: readonly Certificate[]
  /** What signers have said during this handshake, by `CELL/PEER`. The value is undefined for a node that they do not know. */
  readonly answers: ReadonlyMap<string, Entry | undefined>
  /** Whether this node has just given the last certificate for a ticket. Its copy of the roster may not show that yet. */
  readonly isRedeemed?: true
}

/** One signer's word is enough for a `check`, which can only refuse. To `confirm` an entry or a grantee takes more. */
export type Question =
  | { kind: 'check'; cell: string; peerIds: string[] }
  | { kind: 'confirm'; cell: string; peerId: string; grantee?: string }

/** An `unchecked` peer connects, but confirms no grant and pauses no cell. */
export interface Admitted {
  kind: 'member' | 'unchecked'
  member: Member
  ground: 'certificate' | 'ticket' | 'lineage' | 'line'
}

export interface Refused {
  kind: 'unproven' | 'left' | 'revoked'
  error: unknown
  /** What the peer says that it is, if its certificates fit together. */
  claimed: Member | undefined
}

/** The answers to the `questions` may change the verdict. */
export type Verdict = (Admitted | Refused) & { questions: Question[] }

interface Hearing extends Claim {
  readonly facts: Facts
  readonly questions: Question[]
}

/** Nothing else makes a peer a member. @throws {CodedError} E_INVARIANT for a verdict that README.md rules out */
export function judge(facts: Facts, claim: Claim): Verdict {
  const verdict = decide(facts, claim)
  if (!('member' in verdict)) return verdict
  const { kind, ground, member } = verdict
  assertInvariant(member.peerId === claim.peer.toString(), 'it would admit a peer by the certificate of another key')
  assertInvariant(!facts.isRevoked(member.peerId, member.cell), 'it would admit a revoked key')
  const isProven = ground === 'certificate' || ground === 'ticket'
  assertInvariant(
    isProven || (kind === 'unchecked' && member.rights.length === 0),
    'it would give rights without proof',
  )
  return verdict
}

function decide(facts: Facts, claim: Claim): Verdict {
  const [{ peer, chain }, questions] = [claim, [] as Question[]]
  const peerId = peer.toString()
  try {
    return { ...admit({ ...claim, facts, questions }), questions }
  } catch (error) {
    const claimed = readClaim(facts, claim)
    if (isOut(facts, peerId, chain)) return { kind: 'revoked', error, claimed, questions: [] }
    if (claimed?.role === 'full' && isCarried(facts, claimed))
      return { kind: 'unchecked', member: { ...claimed, rights: [] }, ground: 'line', questions: [] }
    return { kind: codeOf(error) === 'E_MEMBER_LEFT' ? 'left' : 'unproven', error, claimed, questions }
  }
}

/** Whether a line speaks for the node. A line does not outlast a later departure. */
function isCarried(facts: Facts, { peerId, cell }: Member): boolean {
  const [entry, line] = [facts.findEntry(cell, peerId), facts.findLine(peerId)]
  if (line !== undefined) return line.cell === cell && (entry?.status !== 'left' || entry.since <= line.since)
  // A fellow's request for a recovery names no cell, so the key can stand only for the one other operator, and
  // only while its signers are silent. With more operators, each validator accepts the line itself.
  if (facts.operators.length !== 2 || cell === facts.self.cell || !facts.isOperator(cell)) return false
  const isSigner = (one: { peerId: string }): boolean => facts.signersOf(cell).includes(one.peerId)
  return facts.isAcceptedByCell(peerId) && !facts.readReach().connected.some(isSigner)
}

/** Whether nobody but this peer can bring this node up to date. Another member that was away too cannot. */
export function isCutOff(facts: Facts, apartFrom?: string): boolean {
  const { onlineMs, connected, leader } = facts.readReach()
  const isLifeline = ({ peerId, cell }: Reach['connected'][number]): boolean =>
    peerId !== apartFrom && (facts.hasState(cell) ? peerId === leader : facts.signersOf(cell).includes(peerId))
  return onlineMs >= CUT_OFF_MS && leader !== facts.self.peerId && !connected.some(isLifeline)
}

function admit(hearing: Hearing): Admitted {
  const { facts, peer, chain } = hearing
  if (hearing.isRedeemed) {
    if (isOut(facts, peer.toString(), chain)) throw refuse('E_CERT_REVOKED')
    return { kind: 'member', member: checkChain(facts.genesis, chain, peer, facts.now, ANY_ROOT), ground: 'ticket' }
  }
  const { member, ground } = identify(hearing)
  const checks = [requireCrossingsAccepted(hearing), requireNoDeparture(hearing, member)]
  if (ground !== 'lineage') requireIssuerEntitled(hearing, member)
  requireInviterNotLeft(hearing)
  return { kind: ground === 'certificate' && !checks.includes(false) ? 'member' : 'unchecked', member, ground }
}

function readClaim({ genesis, now }: Facts, { chain, peer }: Claim): Member | undefined {
  return orUndefined(() => checkChain(genesis, chain, peer, now, ANY_ROOT))
}

/** Takes the first ground that holds: the certificates, the roster, the chain's signers, a new cell's inviter, a lineage. */
function identify(hearing: Hearing): Omit<Admitted, 'kind'> {
  const { facts, peer, chain, questions } = hearing
  const [peerId, ground] = [peer.toString(), 'certificate' as const]
  try {
    requireGoodStatus(facts, peerId, chain)
    return { member: checkChain(facts.genesis, chain, peer, facts.now, (...root) => facts.isGranted(...root)), ground }
  } catch (doubt) {
    const claimed = DOUBTS.has(codeOf(doubt)) && !isOut(facts, peerId, chain) ? readClaim(facts, hearing) : undefined
    if (claimed === undefined) throw doubt
    const [{ cell }, isVoid] = [claimed, codeOf(doubt) === 'E_CERT_REVOKED']
    if (isEntryFor(facts.findEntry(cell, peerId), chain.at(-1))) return { member: claimed, ground }
    if (isKnownFullNode(facts, claimed, isVoid)) return { member: { ...claimed, rights: [] }, ground }
    const root = chain[0]!.issuer
    questions.push({ kind: 'confirm', cell, peerId, ...(!founderOf(facts.genesis, root) && { grantee: root }) })
    if (isFounded(hearing, isVoid)) return { member: claimed, ground }
    if (!isVoid && hasLineage(hearing, claimed)) return { member: { ...claimed, rights: [] }, ground: 'lineage' }
    throw doubt
  }
}

/** @throws {CodedError} E_CERT_REVOKED if the peer was revoked, or a certificate of its chain is void */
export function requireGoodStatus(facts: Facts, peerId: string, chain: readonly Certificate[]): void {
  if (isOut(facts, peerId, chain)) throw refuse('E_CERT_REVOKED')
  if (chain.some((_, at) => isVoidLink(facts, chain, at))) throw unconfirmed()
}

function unconfirmed(): Error {
  return refuse('E_CERT_REVOKED', 'its inviter was revoked, and its cell has not confirmed it')
}

function isOut(facts: Facts, peerId: string, chain: readonly Certificate[]): boolean {
  const cell = founderOf(facts.genesis, peerId)?.cell ?? chain.at(-1)?.cell
  return facts.isRevoked(peerId, cell) || isWithdrawn(facts, chain)
}

/**
 * A revoked issuer's certificate counts only if its cell has committed it. Other roles than full nodes have no weight,
 * and may be the only way to that cell, so the date counts for them until `requireNoDeparture` has the cell's word.
 */
function isVoidLink(facts: Facts, chain: readonly Certificate[], at: number): boolean {
  const link = chain[at]!
  // The cell has forgotten the certificate of a revoked member. The next link, which that member signed, decides.
  if (at < chain.length - 1 && facts.isRevoked(link.subject, link.cell)) return false
  const issuerCell = (chain[at - 1] ?? founderOf(facts.genesis, link.issuer) ?? link).cell
  const revokedAt = facts.findRevocationTime(link.issuer, issuerCell)
  if (revokedAt === undefined || facts.isCommitted(link) === true) return false
  if (revokedAt === 0) return true
  // The chain does not remember a member that has left. A later link to a signer makes up for that.
  const isConfirmed = (one: Certificate): boolean =>
    one.cell === link.cell &&
    (facts.signersOf(one.cell).includes(one.subject) || isEntryFor(facts.findEntry(one.cell, one.subject), one))
  if (chain.slice(at).some(isConfirmed)) return false
  return (link.role === 'full' && facts.isOperator(link.cell)) || link.issued >= revokedAt
}

function isKnownFullNode(facts: Facts, { peerId, cell, role }: Member, isVoid: boolean): boolean {
  if (role !== 'full') return false
  // The chain may still list a member of an earlier generation, so a node with the state does not go by the list.
  if (facts.signersOf(cell).includes(peerId)) return !(isVoid && facts.hasState(cell))
  // The first node of a new cell knows nobody but its inviter.
  const isInviter = peerId === facts.ownChain.at(-1)?.issuer && !facts.isOperator(facts.self.cell)
  return !isVoid && (facts.isGranted(peerId, cell) || isInviter)
}

/** Whether the chain is the certificate of a cell that is no operator yet, from a member that was given `found`. */
function isFounded({ facts, chain, questions }: Hearing, isVoid: boolean): boolean {
  const [first] = chain
  if (first === undefined || chain.length > 1 || facts.isOperator(first.cell)) return false
  if (first.cell !== facts.self.cell && facts.isCommitted(first) === true) return true
  const cell = facts.findCell(first.issuer)
  if (isVoid || cell === undefined || cell === first.cell) return false
  questions.push({ kind: 'confirm', cell, peerId: first.issuer })
  const entry = facts.findEntry(cell, first.issuer)
  const isEntitled = entry?.status === 'active' && brokenBy(facts.genesis, { ...entry, cell }, first) === undefined
  return isEntitled && !facts.isRevoked(first.issuer, cell) && facts.holdsFound(cell)
}

function hasLineage({ facts, chain, lineage }: Hearing, claimed: Member): boolean {
  const [{ self, genesis, ownChain }, { peerId, cell }] = [facts, claimed]
  // A new relay may be the only way to those who could confirm it.
  const leadsToCell = isFellow(self, claimed) || (claimed.role === 'relay' && cell === self.cell)
  const isOnlyWay = leadsToCell && !facts.isExpired && isCutOff(facts, peerId)
  if (!isOnlyWay && !wasLost(facts, chain)) return false
  const isGone = (one: string): boolean => facts.isRevoked(one, cell) || facts.findEntry(cell, one)?.status === 'left'
  const isKnown = (one: string): boolean => {
    const isInRoster = facts.findEntry(cell, one)?.role === 'full'
    if (isInRoster || facts.hasState(cell)) return isInRoster
    const isIssuer = ownChain.some(
      (link, at) => link.issuer === one && (ownChain[at - 1] ?? founderOf(genesis, one) ?? self).cell === cell,
    )
    return isIssuer || facts.signersOf(cell).includes(one)
  }
  return descends([...lineage, ...chain], { isGone, isActive: (one) => isKnown(one) && !isGone(one) })
}

/** Whether the chain is that of a node of this cell that may have joined after the state was saved. */
export function wasLost(facts: Facts, chain: readonly Certificate[]): boolean {
  const last = chain.at(-1)
  if (last?.cell !== facts.self.cell || !facts.mayHaveLost(last)) return false
  return founderOf(facts.genesis, last.subject) === undefined && facts.findEntry(last.cell, last.subject) === undefined
}

/** Reads a cell's entries of some nodes. `isChecked` says whether they are from the state or from a signer's answer. */
function consult({ facts, answers, questions }: Hearing, cell: string, peerIds: string[]) {
  const isChecked = facts.hasState(cell) || peerIds.every((peerId) => answers.has(`${cell}/${peerId}`))
  if (!isChecked) questions.push({ kind: 'check', cell, peerIds })
  const find = (peerId: string): Entry | undefined => {
    const [told, kept] = [answers.get(`${cell}/${peerId}`), facts.findEntry(cell, peerId)]
    return told === undefined || (kept !== undefined && kept.since > told.since) ? kept : told
  }
  return { isChecked, find }
}

/** @returns false if the cell had to be asked, and has not answered. @throws {CodedError} E_MEMBER_LEFT, E_CERT_REVOKED */
function requireNoDeparture(hearing: Hearing, { peerId, cell, role }: Member): boolean {
  const { facts, chain } = hearing
  const [last, signers] = [chain.at(-1), facts.signersOf(cell)]
  const isListed = signers.length === 0 || signers.includes(role === 'full' ? peerId : (last?.issuer ?? peerId))
  if (isListed && !facts.hasState(cell)) return true
  const issuers = chain.map(({ issuer }) => issuer).reverse()
  const { isChecked, find } = consult(hearing, cell, [peerId, ...issuers])
  const entry = find(peerId)
  const isLeft = entry?.status === 'left' || (role === 'full' && entry !== undefined && entry.role !== 'full')
  if (isLeft && !hasReturned(facts, peerId, entry, last, find)) throw refuse('E_MEMBER_LEFT')
  const isOther = last !== undefined && entry?.signature !== undefined && entry.signature !== signatureOf(last)
  // A certificate that the cell does not know counts as far as the nearest issuer that it knows.
  const issuer = isChecked && (entry === undefined || isOther) ? issuers.map(find).find(Boolean) : undefined
  if (issuer?.status === 'left') throw refuse('E_MEMBER_LEFT', 'its issuer has left, and the cell does not know it')
  // A thief may have told this node the entry. A signer that knows of a revocation knows all that was committed before it.
  const [own, ...ofIssuers] = [peerId, ...issuers].map((one) => hearing.answers.get(`${cell}/${one}`))
  const isDisowned = own === undefined && ofIssuers.find(Boolean)?.status === 'revoked'
  if (issuer?.status === 'revoked' || isDisowned) throw unconfirmed()
  return isChecked
}

/** Whether a node has joined again since the entry was written, or has admitted this node since. */
function hasReturned(
  facts: Facts,
  peerId: string,
  entry: Entry,
  last: Certificate | undefined,
  find: (peerId: string) => Entry | undefined,
): boolean {
  const own = facts.ownChain.at(-1)
  if (own?.issuer === peerId && own.issued > entry.since && !facts.hasState(own.cell)) return true
  if (last?.subject !== peerId || last.issuer === peerId || last.issued <= entry.since) return false
  const issuer = find(last.issuer)
  const isCurrent = issuer === undefined ? facts.signersOf(last.cell).includes(last.issuer) : issuer.status === 'active'
  return isCurrent && (issuer?.role ?? 'full') === 'full' && signatureOf(last) !== entry.signature && isSound(last)
}

/** A node that has left and returned may have kept a certificate with rights that it no longer has. */
function requireIssuerEntitled({ facts, chain }: Hearing, { peerId, cell }: Member): void {
  if (!facts.hasState(cell) || facts.findEntry(cell, peerId) !== undefined) return
  // A node that was away has missed the grant by which its cell has admitted a signer.
  if (facts.signersOf(cell).includes(peerId)) return
  const issuer = chain.map((link) => facts.findEntry(cell, link.issuer)).findLast(Boolean)
  if (issuer?.status === 'active' && issuer.signature !== undefined && !issuer.rights.includes('issue'))
    throw refuse('E_CERT_RIGHTS', 'its issuer may no longer invite, and the cell does not know it')
}

/**
 * A cell that is no operator has no roster, so its nodes count as far as the member that invited that cell. A node
 * without the inviter's state goes by the date of the certificate.
 */
function requireInviterNotLeft(hearing: Hearing): void {
  const { facts, chain } = hearing
  const at = chain.findIndex(({ cell }) => !facts.isOperator(cell))
  if (at === -1 || facts.isOperator(chain.at(-1)!.cell)) return
  const cell = (chain[at - 1] ?? founderOf(facts.genesis, chain[at]!.issuer))?.cell
  if (cell === undefined || (!facts.hasState(cell) && facts.signersOf(cell).includes(chain[at]!.issuer))) return
  const links = chain.slice(0, at + 1).reverse()
  const { find } = consult(
    hearing,
    cell,
    links.map(({ issuer }) => issuer),
  )
  const link = links.find(({ issuer }) => find(issuer) !== undefined)
  const entry = link && find(link.issuer)
  if (link === undefined || entry?.status !== 'left') return
  const isCommitted = facts.hasState(cell) ? facts.isCommitted(link) : undefined
  if (!(isCommitted ?? link.issued <= entry.since))
    throw refuse('E_MEMBER_LEFT', 'it was invited by a node that had left')
}

/** Lists the certificates that a node of one cell has signed for the first node of another. */
export function listCrossings(facts: Facts, chain: readonly Certificate[]): { link: Certificate; inviter: string }[] {
  return chain.flatMap((link, at) => {
    const inviter = (chain[at - 1] ?? founderOf(facts.genesis, link.issuer))?.cell ?? facts.findCell(link.issuer)
    return inviter === undefined || inviter === link.cell ? [] : { link, inviter }
  })
}

/** A cell that is no operator cannot revoke, so the cell that has invited it can withdraw its own certificate. */
export function isWithdrawn(facts: Facts, chain: readonly Certificate[]): boolean {
  return listCrossings(facts, chain).some(
    ({ link, inviter }) => !facts.isOperator(link.cell) && facts.isRevoked(link.subject, inviter),
  )
}

/** The right `found` starts a cell, and gives no say in it once it is an operator. @returns as `requireNoDeparture` */
function requireCrossingsAccepted(hearing: Hearing): boolean {
  const { facts, chain } = hearing
  const checks = listCrossings(facts, chain).map(({ link }) => {
    const { cell, subject, issued } = link
    // A certificate's date can be forged, so it counts only for a short time.
    const admitted = facts.findAdmissionTime(cell) ?? -Infinity
    if (!facts.isOperator(cell) || (issued <= admitted && facts.now - admitted < FOUNDING_MS)) return true
    if (facts.ownChain.some((own) => own.subject === subject && own.cell === cell)) return true
    const subjects = chain.slice(chain.indexOf(link)).flatMap((one) => (one.cell === cell ? one.subject : []))
    if (subjects.some((one) => facts.signersOf(cell).includes(one) || facts.findEntry(cell, one))) return true
    const { isChecked, find } = consult(hearing, cell, subjects.reverse())
    if (isChecked && !subjects.some(find))
      throw refuse('E_CERT_CROSSES_CELLS', `${cell} is an operator, and only its own nodes can admit nodes into it`)
    return isChecked
  })
  return !checks.includes(false)
}

export function isEntryFor(entry: Entry | undefined, certificate: Certificate | undefined): boolean {
  return entry?.status === 'active' && certificate !== undefined && entry.signature === signatureOf(certificate)
}

export function orUndefined<T>(attempt: () => T): T | undefined {
  try {
    return attempt()
  } catch {
    return undefined
  }
}
