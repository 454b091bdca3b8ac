import { counted } from '../../base/cli/text.ts'
import { isHalted } from './diagnose-chain.ts'
import { isAmong, mayPresume, namesIn, namesNobody, planOf, refusal, stuck } from './plan.ts'
import type { Named, Plan, Request, Step } from './plan.ts'
import type { CellFacts, Member, RunningFacts, StoredCell } from './routes.ts'

const VOID =
  'Open tickets, capability tokens and links to files become void. Keys, agents and privacy budgets are affected as by a restore.'
const ON_SURVIVORS = {
  elsewhere: 'Run `kairos recover` on each other member that still exists, so that it joins the new generation.',
}

/** @returns undefined if the cell works, and no member has to be removed */
export function diagnoseCell(facts: RunningFacts, request: Request): Plan | undefined {
  const { cell } = facts
  if (cell === null) {
    if (request.backup !== undefined) throw refusal('only a full node can be restored', 'use an empty directory')
    return undefined
  }
  const answering = cell.members.find((one) => one.isConnected && one.status === 'active' && isAmong(request.lost, one))
  if (answering !== undefined)
    throw refusal(
      `${answering.name} is connected, so it is not lost`,
      'name it with --stolen if it is in the wrong hands, or remove it with `kairos member rm NAME`',
    )
  if (cell.leader === null) return withoutLeader(cell, request)
  const honest = votersOf(cell).filter((one) => one.isConnected && !isAmong(request.stolen, one))
  // A thief need not agree to its own removal.
  if (isAmong(request.stolen, cell.leader) && 2 * honest.length <= votersOf(cell).length)
    return takeOver(
      `The stolen node ${cell.leader.name} leads the cell, and the others cannot outvote it.`,
      cell,
      request,
    )
  if (request.backup !== undefined) throw leaderAnswers(cell.leader.name)
  return removalPlan(facts, cell, request) ?? grantPlan(facts, cell) ?? rivalPlan(cell)
}

function votersOf({ members }: StoredCell): Member[] {
  return members.filter(({ seat }) => seat === 'voter')
}

function leaderAnswers(name: string): Error {
  return refusal(
    `the cell works, and ${name} leads it, so a restore would split it`,
    'leave out --backup; `kairos restore` takes a cell back on purpose',
  )
}

/** @returns the name of a leader that this node or another member follows, unless one of the two is named as stolen */
export function liveLeader({ leader, fellows }: CellFacts, { stolen }: Request): string | undefined {
  if (leader !== null) return isAmong(stolen, leader) ? undefined : leader.name
  const reported = fellows.flatMap((fellow) => (isAmong(stolen, fellow) ? [] : (fellow.leader ?? [])))
  return reported.find((name) => !stolen.some((thief) => thief.name === name))
}

function withoutLeader(cell: CellFacts, request: Request): Plan {
  const { expelled, appliedIndex } = cell
  if (expelled !== null && !isAmong(request.stolen, expelled))
    return expelled.status === 'left'
      ? stuck(
          `${expelled.name} says that this node has left the cell.`,
          'Stop this node, run `kairos join TICKET` with a new ticket, and then `kairos cell rejoin`.',
        )
      : stuck(`${expelled.name} says that this node was removed.`, 'Join with a new ticket in an empty directory.')
  const rivals = cell.fellows.filter((one) => one.isOfLaterGeneration && !isAmong(request.stolen, one))
  if (rivals.length > 0 && appliedIndex > 0)
    return planOf({
      problems: [`The cell has no leader here, and ${namesIn(rivals)} runs a later generation of it.`],
      steps: [{ kind: 'rejoin', text: 'Set this node’s copy of the cell’s state aside, and join that generation.' }],
      losses: ['Changes that only this node has. If you did not recover the cell there, name that node with --stolen.'],
    })
  const leader = liveLeader(cell, request)
  if (leader !== undefined && request.backup !== undefined) throw leaderAnswers(leader)
  if (leader !== undefined)
    return stuck(
      `Another member follows the leader ${leader}, which this node does not reach.`,
      '`kairos peer connect ADDRESS` shows why. The cell needs no recovery.',
      'wait',
    )
  const voters = votersOf(cell)
  const present = voters.filter((one) => one.isConnected && !isAmong(request.stolen, one))
  if (2 * present.length > voters.length)
    return stuck(
      'The cell has no leader, although a majority of its voters is connected.',
      { elsewhere: 'Run `kairos doctor` on each voter, and `kairos recover` on one that reports a fault.' },
      'wait',
    )
  if (appliedIndex === 0 && request.backup === undefined)
    return stuck(
      'This node has no copy of its cell’s state, and no leader answers.',
      {
        elsewhere:
          'Start the other members, or run `kairos recover` on one of them. If all are lost, run `kairos recover --backup FILE`.',
      },
      'wait',
    )
  const away = voters.filter((one) => !present.includes(one))
  const missing = away.length === 0 ? '' : `, because these voters are missing: ${namesIn(away)}`
  return takeOver(`The cell has no quorum${missing}.`, cell, request)
}

/** A new generation starts only on the survivor that has the most. */
function takeOver(problem: string, cell: CellFacts, request: Request): Plan {
  if (request.isFollowUp) return stuck(problem, 'Run `kairos recover` again if this lasts.', 'wait')
  const ahead = cell.fellows.filter((one) => one.appliedIndex > cell.appliedIndex && !isAmong(request.stolen, one))
  const [best] = ahead.toSorted((a, b) => b.appliedIndex - a.appliedIndex)
  if (best !== undefined)
    return stuck(problem, {
      elsewhere: `${best.name} has later changes than this node, so run \`kairos recover\` there.`,
    })
  if (cell.hasMetUnknownFellow && namesNobody(request))
    return stuck(
      'A node that this one does not know claims to be of its cell, so the cell may have gone on with other machines.',
      'Follow the finding “known members” of `kairos doctor`. If the cell is lost all the same, name its voters with --lost.',
    )
  if (request.backup !== undefined) return restorePlan(problem, request.backup, request)
  if (namesNobody(request) && !mayPresume(request))
    return stuck(
      problem,
      'Start the missing voters. If they are lost for good, name them with --lost NAME, or run `kairos recover` without --yes.',
    )
  return generationPlan(problem, cell, request)
}

/** Only the members that the operator has named are revoked. The others can return. */
export function generationPlan(problem: string, cell: StoredCell, { lost, stolen }: Request): Plan {
  const gone = cell.members.filter((one) => isToRevoke(one, lost, stolen))
  const others = cell.members.filter((one) => one.seat !== 'none' && !one.isSelf && !gone.includes(one))
  const revoking = gone.length === 0 ? '' : ` Revoke ${namesIn(gone)} for good.`
  const text = `Start a new generation of the cell, with this node as its only voter.${revoking}`
  return planOf({
    problems: [problem],
    steps: [{ kind: 'generation', revoke: gone.map(({ peerId }) => peerId), text }, ...stolen.map(stolenStep)],
    losses: [
      `Every change that the cell made without this node after ${cell.changed}, including revocations.`,
      ...(cell.pinsElsewhere > 0
        ? [`The content of ${counted(cell.pinsElsewhere, 'pin')} that only others hold.`]
        : []),
      VOID,
      ...(others.length > 0
        ? [`The votes of ${namesIn(others)}. If they still run, they may form a second cell.`]
        : []),
    ],
    advice: others.length > 0 ? [ON_SURVIVORS] : [],
  })
}

export function restorePlan(problem: string, file: string, { lost, stolen }: Request): Plan {
  return planOf({
    problems: [problem],
    steps: [
      { kind: 'restore', file, text: `Restore ${file}, with this node as the only voter of a new generation.` },
      ...lost.map(lostStep),
      ...stolen.map(stolenStep),
    ],
    losses: ['Every change after the backup was made, including revocations.', VOID],
    advice: [ON_SURVIVORS, 'If the mesh has other operators, run `kairos recover` here again when this node runs.'],
  })
}

/** A member that has left is not lost. Its key matters only if it is stolen. */
function isToRevoke(member: Member, lost: readonly Named[], stolen: readonly Named[]): boolean {
  return isAmong(stolen, member) ? member.status !== 'revoked' : member.status === 'active' && isAmong(lost, member)
}

function lostStep({ peerId, name }: Named): Step {
  return { kind: 'remove', peerId, isStolen: false, text: `Remove ${name} from the cell, and revoke it for good.` }
}

function stolenStep({ peerId, name }: Named): Step {
  return { kind: 'remove', peerId, isStolen: true, text: `Revoke ${name} for good, and end the tokens that it issued.` }
}

/** A member that is merely away is taken for lost only if the chain has halted without it, and a person agrees. */
function removalPlan(facts: RunningFacts, cell: CellFacts, request: Request): Plan | undefined {
  const { isFollowUp } = request
  const validators = facts.chain.operators.flatMap(({ members }) => members.filter(({ power }) => power > 0))
  const missing = cell.members.filter((one) => one.seat === 'voter' && !one.isConnected && isAmong(validators, one))
  const presumed = mayPresume(request) && namesNobody(request) && isHalted(facts) ? missing : []
  // The tokens of a stolen node may outlast an earlier removal.
  const stolen = isFollowUp ? cell.members.filter((one) => isToRevoke(one, [], request.stolen)) : request.stolen
  const lost = cell.members.filter(
    (one) => isToRevoke(one, [...request.lost, ...presumed], []) && !isAmong(stolen, one),
  )
  if (lost.length + stolen.length === 0) return undefined
  const copies = cell.members.reduce((sum, one) => sum + (isAmong([...lost, ...stolen], one) ? one.copies : 0), 0)
  return planOf({
    problems: [
      ...(presumed.length > 0 ? [`The chain has halted, because it needs the vote of ${namesIn(presumed)}.`] : []),
      ...(lost.length > 0 ? [`These members do not answer: ${namesIn(lost)}.`] : []),
      ...(stolen.length > 0 ? [`The key of ${namesIn(stolen)} is stolen.`] : []),
    ],
    // The cell needs a quorum without the stolen node, so those that are away go first.
    steps: [...lost.map(lostStep), ...stolen.map(stolenStep)],
    losses: [
      `${namesIn([...lost, ...stolen])} can never connect again, and open tickets from there become void.`,
      ...(copies > 0
        ? [`Content that no other member holds. The cell repairs the copies of ${counted(copies, 'pin')}.`]
        : []),
      'Private folders that no other device can open, unless you have their recovery keys.',
    ],
    advice: [
      ...(stolen.length > 0 ? ['Check `kairos members` and `kairos peers` for nodes that the thief has invited.'] : []),
      'To add a machine, run `kairos invite --role full`.',
    ],
  })
}

/** A cell that never had the right to invite has lost nothing. */
function grantPlan({ self }: RunningFacts, { members }: CellFacts): Plan | undefined {
  const issuers = members.filter(({ rights }) => rights.includes('issue'))
  if (issuers.length === 0 || issuers.some(({ status }) => status === 'active')) return undefined
  return planOf({
    problems: ['No member of the cell may invite.'],
    steps: [{ kind: 'grant', peerId: self.peerId, text: 'Give this node the right to invite.' }],
  })
}

function rivalPlan({ fellows }: CellFacts): Plan | undefined {
  const rivals = fellows.filter(({ isOfLaterGeneration }) => isOfLaterGeneration)
  if (rivals.length === 0) return undefined
  return stuck(`The cell works, but ${namesIn(rivals)} runs a later generation of it.`, {
    elsewhere:
      'If that node is stolen, run `kairos recover --stolen NAME`. If it was recovered by mistake, stop it and run `kairos cell rejoin` there. Otherwise this node stops when the other operators have accepted that generation, and `kairos recover` then joins it. If they have agreed and this node runs on, stop it and run `kairos cell rejoin` here, which sets its own changes aside.',
  })
}
