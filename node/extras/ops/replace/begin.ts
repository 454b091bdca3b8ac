// What an operator can do about a replacement: begin it, look at it, agree to it, and cancel it.
import {
  findDeparture,
  isOver,
  memberOf,
  pinOf,
  replacements,
  requestOf,
  rightsBeyond,
  roster,
  rosterEntry,
  sleeps,
  successorEnd,
  successorIn,
  successorInvite,
  successorUpdate,
  type Replacement,
  type RosterEntry,
} from '../../../../consensus/cell-state/index.ts'
import { parseTicket } from '../../../../protocols/admission/index.ts'
import { elsewhere, kairos, RECOVER, suggest } from '../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { shellWord } from '../../../base/cli/text.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { ownWork } from '../../../base/http/caller.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import { ownersOfFolders } from '../../files/folders/index.ts'
import { isAway, namesOf, originOf } from '../../../mesh/cell/index.ts'
import { mayNotInvite, peerIdNamed } from '../../../mesh/membership/index.ts'
import { listSignals } from './belongings.ts'
import { isLostWith, sortFolders } from './decisions.ts'
import { consent, noteConsent } from './predecessor.ts'
import type { CancelDocument, Losses, ReplaceDocument, replaceMember, ReplacementRow } from './routes.ts'

const DIAL_MS = 3000
const MAX_LISTED_PINS = 20

type OldMember = RosterEntry & { peerId: string }

/** The replacements that are under way, by the peer id of the old member. */
export function underWay({ cellState, clock }: NodeContext): Map<string, Replacement> {
  const { tree } = cellState!
  return new Map(replacements.entries(tree).filter(([old, record]) => !isOver(tree, old, record, clock.earliest())))
}

export function rowOf(node: NodeContext, old: string, record: Replacement | undefined): ReplacementRow {
  const nameOf = namesOf(node)
  const row = { peerId: old, name: nameOf(old) }
  const peerId = record && successorIn(node.cellState!.tree, old, record)
  if (record === undefined) return { ...row, successor: null, waiting: '' }
  if (peerId === undefined) return { ...row, successor: null, waiting: 'no node has joined with the ticket yet' }
  const successor = { peerId, name: nameOf(peerId) }
  // The old member never applies its own revocation, so this is the last that it knows.
  if (isRetired(node, old, record)) {
    const isRevoked = node.refusals.ofThisNode().some((one) => one.code === 'E_CERT_REVOKED' && one.peerId === peerId)
    const waiting = isRevoked
      ? 'the successor has taken over and revoked this node, so stop it'
      : suggest`stop this node once ${elsewhere('status')} on the successor no longer names it`.text
    return { ...row, successor, waiting }
  }
  const waiting = isAway(node, peerId)
    ? 'the successor does not answer; start it, or cancel the replacement if it is gone for good'
    : record.waiting
  return { ...row, successor, waiting: waiting || 'the successor is taking over' }
}

/** Whether this node is the old member, and has lost its vote to its successor. */
export function isRetired(node: NodeContext, old: string, record: Replacement): boolean {
  return old === node.membership.self.peerId && isRemoved(node, old, record)
}

/** Whether the successor has taken the old member's seat, after which the replacement cannot be cancelled. */
export function isRemoved({ cellState }: NodeContext, old: string, { successor }: Replacement): boolean {
  const departure = findDeparture(cellState!.tree, old)
  return departure?.reason === 'replaced' && departure.successor === successor
}

export async function replaceOld(
  node: NodeContext,
  { peer, acceptLoss = false, dryRun = false, ...lifetime }: ParamsOf<typeof replaceMember>,
  signal: AbortSignal,
): Promise<ReplaceDocument> {
  const cell = node.cellState!
  const { peerId: old } = await findOld(node, peer)
  const record = underWay(node).get(old)
  const row = rowOf(node, old, record)
  if (row.successor === null) requireMayBegin(node, row)
  const plan = { ...row, ...(await survey(node, row, signal)), ticket: null, expires: null }
  if (dryRun) return plan
  const acceptsLoss = plan.losses !== null
  if (acceptsLoss && !acceptLoss)
    throw new CodedError('E_REPLACEMENT_LOSS', `${row.name} does not answer, so data that only it has would be lost`, {
      hint: `start it, or run ${kairos(`member replace ${shellWord(row.name)}`)} again, which lists the losses and asks`,
    })
  if (record !== undefined && row.successor !== null) {
    if (!acceptsLoss) return plan
    await cell.submit(requestOf(successorUpdate, { old, nonce: record.nonce, change: { acceptsLoss } }))
    return isAway(node, row.successor.peerId) ? plan : { ...plan, waiting: 'the successor goes on without it' }
  }
  await node.cell!.requireRoster()
  const request = { role: 'full' as const, ...lifetime, sleeps: true }
  const { ticket, expires, warning } = await node.operations.invite(request)
  const terms = { nonce: Uint8Array.from(parseTicket(ticket).nonce), expires: Date.parse(expires) }
  const by = node.membership.self.peerId
  if (old === by) await noteConsent(node, terms.nonce)
  await cell.submit(requestOf(successorInvite, { old, ...terms, by, acceptsLoss }))
  return { ...plan, ...rowOf(node, old, underWay(node).get(old)), ticket, expires, ...(warning && { warning }) }
}

async function findUnderWay(node: NodeContext, peer: string) {
  const { peerId: old } = await findOld(node, peer)
  const record = underWay(node).get(old)
  const { waiting: _, ...row } = rowOf(node, old, record)
  if (record === undefined)
    throw new CodedError('E_REPLACEMENT_UNKNOWN', `${row.name} is not being replaced`, {
      hint: `${kairos('status')} names the replacements that are under way`,
    })
  return { old, record, row }
}

export async function agree(node: NodeContext, peer: string): Promise<Omit<ReplacementRow, 'waiting'>> {
  const { old, record, row } = await findUnderWay(node, peer)
  if (old !== node.membership.self.peerId)
    throw new CodedError('E_FORBIDDEN', `only ${row.name} itself can agree to its replacement`, {
      hint: `run the command on ${row.name}`,
    })
  await consent(node, record.nonce)
  return row
}

export async function cancel(node: NodeContext, peer: string): Promise<CancelDocument> {
  const { old, record, row } = await findUnderWay(node, peer)
  if (isRemoved(node, old, record))
    throw new CodedError('E_REPLACEMENT_BEGUN', `${row.name} has already been removed, and is about to be revoked`, {
      hint: suggest`keep the successor running; if it is lost, run ${RECOVER}`,
    })
  await node.cellState!.submit(requestOf(successorEnd, { old, nonce: record.nonce }))
  const successor = row.successor?.peerId
  const mayVote = (): boolean => successor !== undefined && !sleeps(node.cellState!.tree, successor)
  // The successor has just been promoted. If the cell already needs its vote, the answer says that it keeps it.
  if (mayVote() && !isAway(node, old)) await node.cell!.setSleeps(successor!, true).catch(() => undefined)
  return { ...row, successorVotes: mayVote() }
}

/** Finds a member in the present state. One that a recovery has left behind can be replaced too. */
async function findOld(node: NodeContext, peer: string): Promise<OldMember> {
  const cell = node.cellState!
  await cell.read().catch((cause: unknown) => {
    if (codeOf(cause) !== 'E_NO_QUORUM') throw cause
    throw new CodedError('E_NO_QUORUM', 'the cell has no quorum, so it cannot agree on a successor', {
      hint: suggest`start the voters that are away; if they are lost for good, run ${RECOVER} first`,
      cause,
    })
  })
  const full = roster(cell.tree, originOf(node.membership))
    .filter(({ peerId, status }) => status === 'active' && memberOf(cell.tree, peerId) !== undefined)
    .map((entry) => ({ ...entry, name: entry.name || namesOf(node)(entry.peerId) }))
    .toArray()
  const peerId = full.some((entry) => entry.peerId === peer) ? peer : peerIdNamed(full, peer)
  const found = full.find((entry) => entry.peerId === peerId)
  if (found !== undefined) return found
  throw new CodedError('E_MEMBER_UNKNOWN', `${peer} is not a full node of this cell`, {
    hint: `${kairos('members')} lists them; for a node of another role, run ${kairos('invite')} and then ${kairos('member rm')}`,
  })
}

function requireMayBegin(node: NodeContext, { peerId, name }: ReplacementRow): void {
  const [cell, { self }] = [node.cellState!, node.membership]
  if (rosterEntry(cell.tree, originOf(node.membership), self.peerId)?.rights.includes('issue') !== true)
    throw mayNotInvite(self.name)
  for (const [other, record] of underWay(node))
    if (successorIn(cell.tree, other, record) === peerId)
      throw new CodedError('E_REPLACEMENT_BEGUN', `${name} is still taking over from ${namesOf(node)(other)}`, {
        hint: `wait for that, or end it with ${kairos(`member replace ${shellWord(namesOf(node)(other))} --cancel`)}`,
      })
}

async function survey(
  node: NodeContext,
  { peerId: old, successor }: ReplacementRow,
  signal: AbortSignal,
): Promise<Pick<ReplaceDocument, 'losses' | 'unshared' | 'rights' | 'needsConsent' | 'isAgreed' | 'signals'>> {
  if (isAway(node, old))
    await node.network.connect(old, anySignal([signal, AbortSignal.timeout(DIAL_MS)])).catch(() => undefined)
  const signals = isAway(node, old) ? null : await listSignals(node, old, signal)
  const [{ tree }, isRunning] = [node.cellState!, !isAway(node, old)]
  const isMember = (peerId: string): boolean =>
    (rosterEntry(tree, originOf(node.membership), peerId)?.status ?? 'active') === 'active'
  const folders = ownersOfFolders(tree, old).map(({ id, owners }) => ({ id, owners: owners.filter(isMember) }))
  const { lost, unshared } = sortFolders(folders, old, isRunning)
  const { peerId: self } = node.membership.self
  const rights = rightsBeyond(tree, old, self)
  const isAgreed = old === self || (successor !== null && replacements.get(tree, old)?.isAgreed === true)
  const ownsFolder = folders.some(({ owners }) => owners.includes(old))
  const needsConsent = isRunning && !isAgreed && (rights.length > 0 || ownsFolder)
  const losses = isRunning ? null : { ...(await lostPins(node, old, signal)), folders: lost }
  return { losses, unshared, rights, needsConsent, isAgreed, signals }
}

/** Looks at all pins, because repair may have moved the allocation of one whose blocks only the old member has. */
async function lostPins(node: NodeContext, old: string, signal: AbortSignal) {
  const found: Omit<Losses, 'folders'> = { pinCount: 0, pins: [] }
  // The cell pins epochs by itself, and every node has them in the chain's own store.
  const isOfEpochs = (cid: string): boolean => pinOf(node.cellState!.tree, cid)?.metadata['kind'] === 'epochs'
  for (let after: string | null | undefined; after !== null;) {
    const page = { limit: 1000, local: false, ...(after !== undefined && { after }) }
    const { statuses, next } = await node.operations.pins.statuses({}, page, ownWork(signal))
    for (const { cid, name } of statuses.filter((status) => isLostWith(old, status)))
      if (!isOfEpochs(cid) && ++found.pinCount <= MAX_LISTED_PINS) found.pins.push({ cid, name })
    after = next
  }
  return found
}
