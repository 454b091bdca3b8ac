import { CID } from 'multiformats/cid'
import type { Configuration, DesiredMember } from '../../../../consensus/raft/index.ts'
import {
  certificateOf,
  findTicket,
  isOfSeries,
  isGranted,
  isQuarantined,
  labelsOf,
  memberGrantMore,
  memberOf,
  members,
  memberSleeps,
  requestOf,
  sleeps,
  revocationOf,
  root,
  rosterName,
  rosterRename,
  ticketMark,
  type CellMember,
  type Origin,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import {
  certificateCodec,
  isForSleeper,
  refuse,
  type Certificate,
  type Genesis,
  type Member,
  type Ticket,
} from '../../../../protocols/admission/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { folded, type CellRecord } from '../../membership/index.ts'
import type { Commands, Request } from '../commands.ts'
import type { CellState } from '../types.ts'
import { findPredecessor, formatInterimName } from './interim-name.ts'
import { isPermanentLearner } from './voter-limit.ts'

/** This must be shorter than the handshake's timeout of 10 s. */
const REDEEM_TIMEOUT_MS = 6_000
/** Refusals of the state machine that admission knows. */
const TICKET_CODES = new Set([
  'E_TICKET_USED',
  'E_TICKET_EXPIRED',
  'E_TICKET_RIGHTS',
  'E_NAME_TAKEN',
  'E_CERT_REVOKED',
] as const)

/** Gives admission its view of the cell's agreed state. */
export function cellRecord(
  state: Pick<CellState, 'tree' | 'applied' | 'read'>,
  commands: Commands,
  issuer: string,
): CellRecord {
  const tree = (): Tree => state.tree
  const committedFor = (peerId: string): Uint8Array | undefined => certificateOf(tree(), peerId)?.certificate
  return {
    isRevoked: (peerId) => revocationOf(tree(), peerId) !== undefined,
    certificateOf(peerId) {
      const committed = committedFor(peerId)
      return committed && certificateCodec.decode(committed)
    },
    isCommitted(certificate) {
      const committed = committedFor(certificate.subject)
      return committed !== undefined && Buffer.from(certificateCodec.encode(certificate)).equals(committed)
    },
    isGranted: (peerId) => isGranted(tree(), peerId),
    grantSelf: async () => void (await commands.submit(requestOf(memberGrantMore, { peerId: issuer, by: issuer }))),
    findPredecessor: ({ nonce }) => findPredecessor(tree(), nonce),
    async ticketMark() {
      // A member that has just joined does not know its generation before the first snapshot.
      if (state.applied === 0) await state.read().catch(() => undefined)
      return ticketMark(tree())
    },
    async issue(ticket, certificate, name) {
      if (state.applied === 0) await state.read().catch((error: unknown) => Promise.reject(unavailable(error)))
      if (!isOfSeries(tree(), ticket.nonce)) throw refuse('E_TICKET_VOID')
      try {
        const [{ subject: peerId }, old] = [certificate, findPredecessor(tree(), ticket.nonce)]
        const isNamesake = old !== undefined && old !== peerId && folded(certifiedName(tree(), old)) === name
        const issued = await (isNamesake ? commitNamesake : commit)(commands, { ticket, certificate, issuer, name })
        // The node gets its certificate only after this, so it never votes. A member that redeems again stays as it is.
        if (isForSleeper(ticket) && !currentMembers(tree()).some((member) => member.peerId === peerId))
          await commands.submit(requestOf(memberSleeps, { peerId, on: true }), REDEEM_TIMEOUT_MS)
        return issued
      } catch (error) {
        const code = codeOf(error)
        if (code === 'E_TICKET_USED' && findTicket(tree(), ticket.nonce)?.uses === 0) throw refuse('E_TICKET_VOID')
        throw isTicketCode(code) ? refuse(code) : unavailable(error)
      }
    },
  }
}

function unavailable(cause: unknown): CodedError {
  return refuse('E_ADMISSION_UNAVAILABLE', undefined, cause)
}

interface Issue {
  ticket: Pick<Ticket, 'issuer' | 'nonce' | 'uses' | 'expires'>
  certificate: Certificate
  issuer: string
  /** The folded name, which must be unique. */
  name: string
}

export function issueRequest({ ticket, certificate, issuer, name }: Issue): Request {
  return {
    type: 'certificate-issue',
    ticket: { issuer: ticket.issuer, nonce: ticket.nonce, uses: ticket.uses, expires: ticket.expires },
    subject: certificate.subject,
    issuer,
    certificate: certificateCodec.encode(certificate),
    name,
  }
}

async function commit(commands: Commands, issue: Issue): Promise<Certificate> {
  const { certificate: committed } = await commands.submit(issueRequest(issue), REDEEM_TIMEOUT_MS)
  return committed === undefined ? issue.certificate : certificateCodec.decode(committed)
}

/** The certificate has the name of the member that is being replaced, and the roster an interim one. */
async function commitNamesake(commands: Commands, issue: Issue): Promise<Certificate> {
  const { name: wanted, subject: peerId } = issue.certificate
  const name = formatInterimName(wanted, peerId)
  const issued = await commit(commands, { ...issue, name: folded(name) })
  if (issued.name === wanted)
    await commands.submit(requestOf(rosterRename, { peerId, name, folded: folded(name) }), REDEEM_TIMEOUT_MS)
  return issued
}

type TicketCode = typeof TICKET_CODES extends Set<infer Code> ? Code : never

function isTicketCode(code: string): code is TicketCode {
  return TICKET_CODES.has(code as TicketCode)
}

/** Returns the voters and the joining members, but not the removed ones. */
export function currentMembers(tree: Tree): (CellMember & { status: 'joining' | 'voter' })[] {
  return [...members(tree)].filter(
    (member): member is CellMember & { status: 'joining' | 'voter' } => member.status !== 'removed',
  )
}

/** Lists the members on which work may be placed, with what the cell has agreed about each. */
export function rosterOf(tree: Tree) {
  return currentMembers(tree).map((member) => ({
    ...member,
    status: isPermanentLearner(tree, member) ? ('learner' as const) : member.status,
    labels: new Map(labelsOf(tree, member.peerId).map(({ key, value }) => [key, value])),
    isQuarantined: isQuarantined(tree, member.peerId),
    sleeps: sleeps(tree, member.peerId),
  }))
}

/** Orders candidates by their ranks, lowest first. A later rank breaks the ties of an earlier one. */
export function byRanks<T>(ranksOf: (one: T) => number[]): (a: T, b: T) => number {
  return (a, b) => ranksOf(b).reduce((order, rank, at) => order || ranksOf(a)[at]! - rank, 0)
}

/** Returns the recipients of Raft messages. A removed member is included until it leaves the configuration. */
export function addressees(tree: Tree, configuration: Configuration): CellMember[] {
  return [...members(tree)].filter(({ id, status }) => status !== 'removed' || counts(configuration, id))
}

/**
 * Returns the lowest Raft id that a peer may use. A removed id is refused once it has left the configuration. A new
 * incarnation of the peer always gets a higher id.
 */
export function leastId(tree: Tree, configuration: Configuration, peerId: string): number {
  const member = memberOf(tree, peerId)
  if (member === undefined) return 0
  return member.status === 'removed' && !counts(configuration, member.id) ? member.id + 1 : member.id
}

function counts({ voters, learners, votersOutgoing, learnersNext }: Configuration, id: number): boolean {
  return [voters, learners, votersOutgoing, learnersNext].some((ids) => ids.includes(id))
}

export function hasVote({ voters, votersOutgoing }: Configuration, id: number): boolean {
  return voters.includes(id) || votersOutgoing.includes(id)
}

/** Returns a peer's name in the roster or else in its committed certificate, or an empty string if it has none. */
export function certifiedName(tree: Tree, peerId: string): string {
  const name = rosterName(tree, peerId)
  if (name) return name
  const committed = certificateOf(tree, peerId)?.certificate
  return committed === undefined ? '' : certificateCodec.decode(committed).name
}

export interface Place {
  readonly genesis: Genesis
  readonly self: Pick<Member, 'peerId' | 'cell'>
}

/** What the roster of this node's cell takes from the genesis. */
export function originOf({ genesis, self: { cell } }: Place): Origin {
  return { cell, founders: genesis.operators.find((operator) => operator.cell === cell)?.founders ?? [] }
}

export function unknownMember(name: string): CodedError {
  const hint = `${kairos('members')} lists them`
  return new CodedError('E_MEMBER_UNKNOWN', `${name} is not a member of this cell`, { hint })
}

/** Returns the members that belong in the configuration, and marks all other ids in it as removed. */
export function desiredMembers(tree: Tree, configuration: Configuration | undefined): DesiredMember[] {
  const held = currentMembers(tree)
  // Until the founder has joined, the state has no members, but the founder must keep its vote.
  if (held.length === 0) return []
  const { voters = [], learners = [] } = configuration ?? {}
  const gone = [...voters, ...learners].filter((id) => !held.some((member) => member.id === id))
  return [
    ...held.map(({ id, peerId }) => ({ id, isRemoved: false, ...(sleeps(tree, peerId) && { isLearner: true }) })),
    ...gone.map((id) => ({ id, isRemoved: true })),
  ]
}

export function rootOf(tree: Tree): string {
  return CID.asCID(root(tree))!.toString()
}
