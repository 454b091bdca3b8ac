import { kairos } from '../../../protocols/shared/advice.ts'
import type {
  CellDocument,
  CellMemberRow,
  CellSummary,
  DrainDocument,
  GrantDocument,
  RemovalDocument,
  SleepsDocument,
} from './schemas.ts'
import { narrowTable } from '../../base/cli/narrow.ts'
import { counted, list, printable } from '../../base/cli/text.ts'

/** The cell in one line of `status`. */
export function summaryText(cell: CellSummary): string {
  const { role, leader, term, commitIndex, appliedIndex, voters, sleepers = [], hasQuorum, problem } = cell
  const learners = cell.learners.filter((name) => !sleepers.includes(name))
  const sleeping = sleepers.length === 0 ? '' : `, ${counted(sleepers.length, 'member')} that may sleep`
  const led = leader === null ? 'no leader' : `led by ${leader}`
  const catchingUp =
    learners.length === 0
      ? ''
      : voters.length < 3
        ? `, ${learners.length} catching up`
        : `, ${counted(learners.length, 'learner')}`
  const quorum = hasQuorum ? '' : ', no quorum seen'
  const applied = `term ${term}, applied ${appliedIndex} of ${commitIndex}`
  const trouble = problem === null ? '' : `; ${problem.message} (${problem.code})`
  if (role === 'none' && voters.length === 0) return `${cell.name}, not started on this node${trouble}`
  return `${cell.name}, ${role === 'none' ? 'not a member' : role}, ${led} (${counted(voters.length, 'voter')}${catchingUp}${sleeping}${quorum}; ${applied})${trouble}`
}

export function cellText(cell: CellDocument, width?: number): string {
  const { leader, problem, counters } = cell
  const names = (peers: string[]) => peers.map((peer) => cell.names[peer] ?? peer).join(', ') || 'none'
  return list(
    [
      ['cell', cell.cell],
      ['this node', cell.role === 'none' ? 'not a member yet' : `${cell.role}, raft id ${cell.raftId}`],
      ['leader', leader === null ? 'none' : names([leader])],
      ...(cell.generation === 0 ? [] : [['generation', String(cell.generation)] as [string, string]]),
      ['term', String(cell.term)],
      ['committed', `${cell.commitIndex}, of which ${cell.appliedIndex} are applied here`],
      ['snapshot', `up to ${cell.snapshotIndex}`],
      ['state', cell.stateRoot],
      ['voters', `${names(cell.voters)}${cell.hasQuorum ? '' : ' (no majority is connected)'}`],
      ...(cell.absent.length === 0 ? [] : [['not connected', names(cell.absent)] as [string, string]]),
      ['learners', names(cell.learners)],
      ...(cell.sleepers === undefined ? [] : [['may sleep', names(cell.sleepers)] as [string, string]]),
      ['leader changes', `${counters.leaderChanges} since the start of this node`],
      ...(problem === null ? [] : problemRows(problem)),
    ],
    width,
  )
}

function problemRows({ code, message, hint }: NonNullable<CellDocument['problem']>): [string, string][] {
  return [['problem', `${code}: ${message}`], ...(hint === undefined ? [] : [['to do', hint] as [string, string]])]
}

const HEADER = [
  'PEER',
  'NAME',
  'RAFT ID',
  'STATUS',
  'COUNTS AS',
  'LEADER',
  'BEHIND',
  'ANSWERS',
  'COPIES',
  'SINCE',
  'INVITES',
  'LABELS',
]

const NARROW = {
  ids: ['PEER'],
  drop: ['SINCE', 'RAFT ID', 'INVITES', 'COUNTS AS', 'ANSWERS', 'LABELS', 'PEER', 'COPIES', 'BEHIND'],
}

export function membersText(members: CellMemberRow[], width?: number): string {
  return narrowTable(HEADER, members.map(columns), width, NARROW)
}

interface OtherNodes {
  others?: { peerId: string; name: string; role: string }[]
  moreOthers?: number
}

export function othersText({ others = [], moreOthers }: OtherNodes, width: number | undefined): string {
  if (others.length === 0) return ''
  const rows = others.map(({ peerId, name, role }) => [peerId, name, role])
  const more = moreOthers === undefined ? '' : `and ${moreOthers} more; ${kairos('peers')} lists them\n`
  return `\nWithout a vote:\n${narrowTable(['PEER', 'NAME', 'ROLE'], rows, width, { ids: ['PEER'] })}${more}`
}

function columns({ counts, isLeader, isSelf, behind, isActive, ...member }: CellMemberRow): string[] {
  return [
    member.peerId,
    `${member.name}${isSelf ? ' (this)' : ''}`,
    String(member.raftId),
    statusText(member),
    counts,
    isLeader ? 'leader' : '',
    behind === null ? '-' : String(behind),
    member.isAway === true || isActive === false ? 'no' : isActive === true ? 'yes' : '-',
    String(member.copies),
    member.since,
    member.mayInvite ? 'yes' : 'no',
    Object.entries(member.labels)
      .map(([key, value]) => `${key}=${value}`)
      .join(' '),
  ]
}

function statusText(member: Pick<CellMemberRow, 'draining' | 'quarantinedUntil' | 'sleeps' | 'status'>): string {
  if (member.draining) return 'draining'
  if (member.quarantinedUntil !== undefined) return 'quarantined'
  return member.sleeps ? 'sleeps' : member.status
}

export function sleepsText({ name, sleeps, voters }: SleepsDocument): string {
  const marked = sleeps
    ? `${name} may now be off at any time; it keeps copies, and has no vote`
    : `${name} must now be always on; it votes when it has caught up, if the cell has room for a voter`
  const warning = '\nThe cell then has two voters, so it stops whenever either of them is off.'
  return printable(marked) + (voters === 2 ? warning : '')
}

export function removalText({ peerId, name, givenUp, advice = [], foreseen }: RemovalDocument): string {
  if (foreseen !== undefined) {
    const planned = `would remove ${name}${foreseen.hasVote ? ', which has a vote' : ''}`
    return [planned, ...foreseen.atRisk.map((loss) => `at risk: ${loss}`)].map((line) => printable(line)).join('\n')
  }
  const removed = `removed ${name === peerId ? peerId : `${name} (${peerId})`}; its key can no longer connect`
  return [removed, ...givenUpLines(givenUp), ...advice].map((line) => printable(line)).join('\n')
}

export const givenUpLines = (givenUp: readonly string[] = []): string[] => givenUp.map((loss) => `given up: ${loss}`)

export function grantText({ name }: GrantDocument): string {
  return printable(`${name} has the right issue and may invite`)
}

export function drainText({ name, draining, copies, advice = [] }: DrainDocument): string {
  if (!draining) return `${printable(name)} is drained no more`
  const left = `${copies} ${copies === 1 ? 'copy' : 'copies'}`
  return [`${name} is drained: ${left} to move, as ${kairos('members', '')} shows`, ...advice]
    .map((line) => printable(line))
    .join('\n')
}
