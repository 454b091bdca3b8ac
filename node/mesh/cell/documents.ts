import type { Cell } from '../../../consensus/raft/index.ts'
import {
  generationOf,
  isDraining,
  labelsOf,
  memberByRaftId,
  members,
  pinsHeldBy,
  quarantines,
  sleeps,
  type Tree,
} from '../../../consensus/cell-state/index.ts'
import type { Member } from '../../../protocols/admission/index.ts'
import type { CodedError } from '../../../protocols/shared/errors.ts'
import { currentMembers } from './members/membership-queries.ts'
import type { CellMemberRow, CellStatusDocument } from './schemas.ts'
import { isPermanentLearner } from './members/voter-limit.ts'

export interface CellView {
  cell: Cell | undefined
  tree: Tree
  self: Member
  raftId: number
  /** The peer ids of the connected peers. */
  connected: ReadonlySet<string>
  problem: CodedError | undefined
}

export function cellDocument(
  view: CellView,
): Omit<CellStatusDocument, 'counters' | 'leftBehind' | 'renewed' | 'stateRoot' | 'wasRestored'> {
  const { cell, tree, self, raftId, connected, problem } = view
  const { voters = [], learners = [] } = cell?.configuration ?? {}
  // A removed member has no entry for its Raft id, but it can still have a vote.
  const findPeer = (id: number): string | undefined =>
    (memberByRaftId(tree, id) ?? members(tree).find((member) => member.id === id))?.peerId
  const peerOf = (id: number): string => findPeer(id) ?? `raft id ${id}`
  const leader = cell === undefined || cell.isLeaderSilent ? 0 : cell.status.leader
  const absent = voters.map(peerOf).filter((peerId) => peerId !== self.peerId && !connected.has(peerId))
  const unidentified = [...new Set([leader, ...voters, ...learners])].filter((id) => id !== 0 && !findPeer(id))
  const sleepers = learners.map(peerOf).filter((peerId) => sleeps(tree, peerId))
  return {
    cell: self.cell,
    role: roleOf(cell, voters.includes(raftId)),
    raftId,
    leader: leader === 0 ? null : peerOf(leader),
    generation: generationOf(tree)?.number ?? 0,
    term: cell?.status.term ?? 0,
    commitIndex: cell?.status.commit ?? 0,
    appliedIndex: cell?.applied ?? 0,
    snapshotIndex: cell?.snapshotIndex ?? 0,
    voters: voters.map(peerOf),
    learners: learners.map(peerOf),
    ...(sleepers.length > 0 && { sleepers }),
    ...(unidentified.length > 0 && { unidentified: unidentified.map(peerOf) }),
    absent,
    hasQuorum: 2 * absent.length < voters.length,
    isQuiet: cell?.isQuiet ?? false,
    problem: problem === undefined ? null : problemOf(problem),
  }
}

function roleOf(cell: Cell | undefined, isVoter: boolean): CellStatusDocument['role'] {
  if (cell === undefined) return 'none'
  const { role } = cell.status
  if (role === 'leader') return 'leader'
  if (!isVoter) return 'learner'
  return role === 'follower' ? 'follower' : 'candidate'
}

function problemOf({ code, message, hint, actions, details }: CodedError): NonNullable<CellStatusDocument['problem']> {
  return {
    code,
    message,
    ...(hint === undefined ? {} : { hint }),
    ...(actions && { actions }),
    ...(details && { details }),
  }
}

export function memberRows(
  cell: Cell | undefined,
  tree: Tree,
  self: string,
  describe: (peerId: string) => Pick<CellMemberRow, 'name' | 'mayInvite'>,
): CellMemberRow[] {
  const { voters = [], learners = [] } = cell?.configuration ?? {}
  const leads = cell?.status.role === 'leader'
  return currentMembers(tree).map(({ id, peerId, status, since }) => {
    const progress = leads ? cell.status.progress.find((one) => one.id === id) : undefined
    const quarantine = quarantines.get(tree, peerId)
    return {
      peerId,
      ...describe(peerId),
      raftId: id,
      status: isPermanentLearner(tree, { id, peerId, status }) ? 'learner' : status,
      counts: voters.includes(id) ? 'voter' : learners.includes(id) ? 'learner' : 'none',
      isLeader: cell?.status.leader === id && !cell.isLeaderSilent,
      isSelf: peerId === self,
      behind: progress === undefined ? null : Math.max(0, cell!.status.lastIndex - progress.match),
      isActive: progress?.active ?? null,
      since: new Date(since).toISOString(),
      draining: isDraining(tree, peerId),
      ...(sleeps(tree, peerId) && { sleeps: true }),
      ...(quarantine && { quarantinedUntil: new Date(quarantine.until).toISOString() }),
      copies: pinsHeldBy(tree, peerId),
      labels: Object.fromEntries(labelsOf(tree, peerId).map(({ key, value }) => [key, value])),
    }
  })
}
