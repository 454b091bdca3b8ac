import { certified, formatDeparture, requestOf, roster } from '../../../consensus/cell-state/index.ts'
import { peerIdFromString } from '@libp2p/peer-id'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, orUndefined } from '../../../protocols/shared/errors.ts'
import { peerIdNamed } from '../membership/index.ts'
import { leaveCell } from './members/leave.ts'
import { certifiedName, originOf } from './members/membership-queries.ts'
import type { CellDocument, CellMemberRow, CellSummary, DrainDocument } from './schemas.ts'
import type { CellOperations, CellService, CellState } from './types.ts'
import { proveMember } from './members/member-proof.ts'
import { listOwnRoster } from './members/own-roster.ts'
import { voterLimitSet } from './members/voter-limit.ts'
import type { Parts } from '../../base/host/node-context.ts'

type CellParts = Pick<Parts, 'cell' | 'membership' | 'network' | 'config' | 'pins' | 'stop'> &
  Partial<Pick<Parts, 'cellState'>>
type Names = (peerId: string) => string

/** The cell's operations for the API. They resolve names to peer ids, and explain when this node has no cell. */
export function createCellOperations(parts: CellParts): CellOperations {
  const cell = (): CellService => {
    if (parts.cell === undefined) throw notInCell(parts)
    return parts.cell
  }
  const nameOf = namesOf(parts)
  return {
    roster: () => listOwnRoster(parts),
    proveMember: (...asked) => proveMember(parts.cellState, ...asked),
    status: () => documentOf(cell(), nameOf),
    members: async ({ stale }) => listMembers(cell(), parts, stale),
    remove: async (...asked) => remove(cell(), parts, ...asked),
    async grant(member) {
      const peerId = await find(cell(), parts, member)
      await cell().grant(peerId)
      return { peerId, name: nameOf(peerId), right: 'issue' }
    },
    async label(member, key, value) {
      const peerId = await find(cell(), parts, member)
      await cell().setLabel(peerId, key, value)
      return { peerId, name: nameOf(peerId), key, value }
    },
    async drain(member, on) {
      const peerId = await find(cell(), parts, member)
      await cell().drain(peerId, on)
      return describeDrain(peerId, nameOf(peerId), on, await listMembers(cell(), parts, true))
    },
    async setSleeps(member, on) {
      const peerId = await find(cell(), parts, member)
      await cell().setSleeps(peerId, on)
      const voters = (await cell().members({ stale: true })).filter(({ status }) => status !== 'learner').length
      return { peerId, name: nameOf(peerId), sleeps: on, voters }
    },
    async limitVoters(most) {
      const { voters } = cell().status
      await parts.cellState!.submit(requestOf(voterLimitSet, { most, isDefault: false }))
      return { most, voters: voters.length }
    },
    async transfer(to) {
      const { leader } = await cell().transfer(to === undefined ? undefined : await find(cell(), parts, to))
      return { leader, name: nameOf(leader) }
    },
    snapshot: async () => cell().snapshot(),
    async *leave(options, signal) {
      yield* leaveCell(parts, cell(), options, signal)
    },
  }
}

async function remove(
  cell: CellService,
  parts: CellParts,
  ...[member, reason, parting, signal, isDryRun]: Parameters<CellOperations['remove']>
): ReturnType<CellOperations['remove']> {
  const peerId = await find(cell, parts, member)
  if (peerId === parts.membership.self.peerId) throw itself()
  const name = cell.status.leftBehind.find((node) => node.peerId === peerId)?.name ?? namesOf(parts)(peerId)
  if (isDryRun)
    return {
      peerId,
      name,
      reason,
      foreseen: await cell.foresee(peerId, { isLost: parting !== 'removed', signal }),
    }
  const text = formatDeparture({
    reason: parting === 'stolen' ? parting : reason === 'lost' ? reason : 'removed',
    note: reason,
  })
  const givenUp = await cell.remove(peerId, text, parting, { signal })
  return { peerId, name, reason, ...(givenUp.length > 0 && { givenUp }) }
}

/** The counts of copies leave out the pins that no listing shows. */
async function listMembers(cell: CellService, { pins }: CellParts, stale: boolean): ReturnType<CellService['members']> {
  const [rows, hidden] = [await cell.members({ stale }), await pins?.countHidden?.()]
  return rows.map((row) => ({ ...row, copies: Math.max(0, row.copies - (hidden?.byHolder.get(row.peerId) ?? 0)) }))
}

function describeDrain(peerId: string, name: string, draining: boolean, rows: CellMemberRow[]): DrainDocument {
  const drain = { peerId, name, draining, copies: rows.find((one) => one.peerId === peerId)?.copies ?? 0 }
  if (!draining || !rows.every((one) => one.draining)) return drain
  const stuck = `No other member takes copies, so those of ${name} stay, and the cell can store nothing new.`
  return { ...drain, advice: [`${stuck} Invite a full node, or run ${kairos(`member undrain ${name}`)}.`] }
}

/** Returns one summary if this node has a cell, and none otherwise. */
export function cellSummaries(parts: CellParts): CellSummary[] {
  if (parts.cell === undefined) return []
  const nameOf = namesOf(parts)
  const { cell: name, leader, voters, learners, sleepers, ...status } = parts.cell.status
  const { role, term, commitIndex, appliedIndex, hasQuorum, problem } = status
  return [
    {
      name,
      role,
      leader: leader === null ? null : nameOf(leader),
      term,
      commitIndex,
      appliedIndex,
      voters: voters.map(nameOf),
      learners: learners.map(nameOf),
      ...(sleepers && { sleepers: sleepers.map(nameOf) }),
      hasQuorum,
      problem,
    },
  ]
}

/** Returns the reasons why the cell is not working on this node. A node without a cell has none. */
export function cellReasons(parts: Pick<Parts, 'cell' | 'membership'>): string[] {
  if (parts.cell === undefined) return []
  const { cell: name, role, leader, problem, hasQuorum, absent } = parts.cell.status
  if (problem !== null) return [`cell ${name}: ${problem.message} (${problem.code})`]
  if (leader !== null) return []
  if (role === 'none') return [`this node has not joined cell ${name} yet`]
  const missing = hasQuorum ? '' : absent.map(namesOf(parts)).join(', ')
  return [`cell ${name} has no leader${missing && `, because this node is not connected to ${missing}`}`]
}

/** Whether this node has no connection to another one. */
export function isAway({ membership, network }: Pick<Parts, 'membership' | 'network'>, peerId: string): boolean {
  // A joining node hears of the leader and the voters before its state names them.
  const peer = orUndefined(() => peerIdFromString(peerId))
  return peerId !== membership.self.peerId && (peer === undefined || network.libp2p.getConnections(peer).length === 0)
}

/** @returns a function that gives a peer's name, or its peer id if the name is unknown */
export function namesOf(parts: Pick<Parts, 'membership'> & Partial<Pick<Parts, 'cellState'>>): Names {
  return (peerId) => parts.membership.member(peerId)?.name ?? (agreedName(parts.cellState, peerId) || peerId)
}

/** Lists the nodes of this cell that have this name, even if they are away or removed. Only a full node knows them. */
export function rosterNamed({ membership, cellState }: Pick<CellParts, 'membership' | 'cellState'>, name: string) {
  return cellState === undefined
    ? []
    : [...roster(cellState.tree, originOf(membership))].filter((one) => one.name === name)
}

/** Names a member that has not connected since this node started. */
function agreedName(state: CellState | undefined, peerId: string): string {
  try {
    return state === undefined ? '' : certifiedName(state.tree, peerId)
  } catch {
    // The status must still be shown when the state is damaged, because it reports the damage.
    return ''
  }
}

async function documentOf(cell: CellService, nameOf: Names): Promise<CellDocument> {
  const before = cell.status
  // Entries go on during the fold, and people compare the roots of members that show the same index.
  const { stateRoot, appliedIndex } = await cell.stateRoot()
  const status = { ...before, appliedIndex, commitIndex: Math.max(before.commitIndex, appliedIndex) }
  const { leader, voters, learners } = status
  const peers = [...(leader === null ? [] : [leader]), ...voters, ...learners]
  return { ...status, stateRoot, names: Object.fromEntries(peers.map((peerId) => [peerId, nameOf(peerId)])) }
}

/**
 * @param text - any peer id, or a name, which is looked up first in the cell and then in the mesh
 * @throws {CodedError} E_MEMBER_UNKNOWN, E_INVALID_INPUT
 */
async function find(cell: CellService, { membership, cellState }: CellParts, text: string): Promise<string> {
  if (membership.member(text) !== undefined || isPeerId(text)) return text
  for (const members of [
    await cell.members({ stale: true }),
    cell.status.leftBehind,
    membership.members(),
    certifiedIn(cellState),
    membership.verifier.listNewcomers().map(({ subject, name }) => ({ peerId: subject, name })),
  ]) {
    const found = peerIdNamed(members, text)
    if (found !== undefined) return found
  }
  throw new CodedError('E_MEMBER_UNKNOWN', `no known node is named ${text}`, {
    hint: `${kairos('members')} lists the cell, ${kairos('peers')} all others`,
  })
}

/** Lists the nodes that the cell has admitted, including those that have been away since this node started. */
function* certifiedIn(state: CellState | undefined): Iterable<{ peerId: string; name: string }> {
  if (state === undefined) return
  for (const peerId of certified(state.tree)) yield { peerId, name: certifiedName(state.tree, peerId) }
}

function isPeerId(text: string): boolean {
  try {
    peerIdFromString(text)
    return true
  } catch {
    return false
  }
}

function itself(): CodedError {
  return new CodedError(
    'E_INVALID_INPUT',
    'a node cannot remove itself, because that would permanently revoke its key',
    {
      hint: `to hand over and leave the cell, run ${kairos('leave')}`,
    },
  )
}

const MAX_NODES_TO_ASK = 3

/** The error for a node whose role has no cell. Its hint names the nodes to ask instead. */
export function notInCell({ membership }: Pick<Parts, 'membership'>): CodedError {
  const { role, cell } = membership.self
  return new CodedError('E_NOT_IN_ROLE', `a ${role} node takes no part in the consensus of cell ${cell}`, {
    hint: askFullNodes({ membership }),
  })
}

/** The hint of a refusal that a full node of this node's cell would not give. */
export function askFullNodes({ membership }: Pick<Parts, 'membership'>): string {
  const full = membership.members().filter(({ role, cell }) => role === 'full' && cell === membership.self.cell)
  const names = full.slice(0, MAX_NODES_TO_ASK).map(({ name }) => name)
  return `ask ${names.join(' or ') || 'a full node'}: run the command there`
}
