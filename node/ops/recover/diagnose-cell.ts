import {
  command,
  connectTo,
  FROM_BACKUP,
  JOIN_AGAIN,
  JOIN_ANEW,
  kairos,
  onNodes,
  phrase,
  RECOVER,
  suggest,
} from '../../../protocols/shared/advice.ts'
import { counted } from '../../base/cli/text.ts'
import { CONFIRM_ACCESS, fetchLine, giveUp, listNames, NEW_KEY, recoverWith, startThem } from './advice.ts'
import { isHalted } from './diagnose-chain.ts'
import { choicePlan, leaderlessPlan, rivalPlan } from './diagnose-history.ts'
import { isAmong, mayPresume, namesIn, namesNobody, planOf, refusal, stuck, VOID } from './plan.ts'
import type { Advice, Named, Plan, Request, Step } from './plan.ts'
import type { CellFacts, Member, RunningFacts, StoredCell } from './routes.ts'

function adviseSurvivors(others: readonly Named[]): Advice[] {
  const join = recoverWith([], onNodes(...listNames(others)))
  return [suggest`Run ${join} on each other member that still exists, so that it joins the new generation.`]
}

/** @returns undefined if the cell works, and no member has to be removed */
export function diagnoseCell(facts: RunningFacts, request: Request): Plan | undefined {
  const { cell } = facts
  if (cell === null) {
    if (request.backup !== undefined) throw refusal('only a full node can be restored', 'use an empty directory')
    if (request.keep !== undefined) throw refusal('only a full node keeps a history of its cell', 'leave out --keep')
    return undefined
  }
  const answering = cell.members.find((one) => one.isConnected && one.status === 'active' && isAmong(request.lost, one))
  if (answering !== undefined)
    throw refusal(
      `${answering.name} is connected, so it is not lost`,
      suggest`name it with --stolen if it is in the wrong hands, or remove it with ${command('member rm', [answering.name], { if: 'chosen' })}`,
    )
  const choice = choicePlan(facts, cell, request)
  if (choice !== undefined) return choice
  if (cell.leader === null) return withoutLeader(facts, cell, request)
  const honest = listPresentVoters(cell, request)
  // A thief need not agree to its own removal.
  if (isAmong(request.stolen, cell.leader) && 2 * honest.length <= votersOf(cell).length)
    return takeOver(
      `The stolen node ${cell.leader.name} leads the cell, and the others cannot outvote it.`,
      facts,
      cell,
      request,
    )
  if (request.backup !== undefined) throw leaderAnswers(cell.leader.name)
  return removalPlan(facts, cell, request) ?? rivalPlan(facts, cell, request)
}

function votersOf({ members }: StoredCell): Member[] {
  return members.filter(({ seat }) => seat === 'voter')
}

/** Only a leader can give the vote back to a voter that has lost its log. */
function listEmptyVoters(cell: CellFacts): Member[] {
  const joining = cell.fellows.filter(({ isJoining }) => isJoining)
  return votersOf(cell).filter((one) => isAmong(joining, one))
}

/** A voter that has gone over to another generation, or has lost its log, is connected but does not vote. */
function listPresentVoters(cell: CellFacts, { stolen }: Request): Member[] {
  const silent = [...stolen, ...cell.rivals, ...listEmptyVoters(cell)]
  return votersOf(cell).filter((one) => one.isConnected && !isAmong(silent, one))
}

function leaderAnswers(name: string): Error {
  return refusal(
    `the cell works, and ${name} leads it, so a restore would split it`,
    `leave out --backup; to return the cell to a backup on purpose, stop all its full nodes and use ${kairos('restore')}`,
  )
}

/** @returns the name of a leader that this node or another member follows, unless one of the two is named as stolen */
export function liveLeader({ leader, fellows, rivals }: CellFacts, { stolen }: Request): string | undefined {
  if (leader !== null) return isAmong(stolen, leader) ? undefined : leader.name
  const reported = fellows.flatMap((fellow) => (isAmong([...stolen, ...rivals], fellow) ? [] : (fellow.leader ?? [])))
  return reported.find((name) => !stolen.some((thief) => thief.name === name))
}

function withoutLeader(facts: RunningFacts, cell: CellFacts, request: Request): Plan {
  const { expelled, appliedIndex } = cell
  if (expelled !== null && !isAmong(request.stolen, expelled))
    return expelled.status === 'left'
      ? stuck(
          `${expelled.name} says that this node has left the cell.`,
          suggest`Stop this node, run ${JOIN_AGAIN} with a new ticket, and then ${command('cell rejoin', [], { needs: 'stop' })}.`,
        )
      : stuck(
          `${expelled.name} says that this node was removed.`,
          suggest`${phrase('Join with a new ticket in an empty directory', JOIN_ANEW)}. If only this node has some work, ${NEW_KEY} saves it.`,
        )
  const leader = liveLeader(cell, request)
  if (leader !== undefined && request.backup !== undefined) throw leaderAnswers(leader)
  // A node that has never joined has no state, so it cannot see that the generation has changed.
  if (cell.problem?.code === 'E_MEMBER_REMOVED' && leader !== undefined)
    return planOf({
      problems: ['The cell was recovered while this node was joining it.'],
      steps: [{ kind: 'rejoin', text: 'Set this node’s empty log aside, and join the cell again.' }],
      losses: ['Nothing, because this node has no copy of the cell’s state yet.'],
    })
  if (leader !== undefined)
    return stuck(
      `Another member follows the leader ${leader}, which this node does not reach.`,
      suggest`${connectTo(onNodes(leader))} shows why. The cell needs no recovery.`,
      'wait',
    )
  const voters = votersOf(cell)
  const present = listPresentVoters(cell, request)
  if (2 * present.length > voters.length)
    return stuck(
      'The cell has no leader, although a majority of its voters is connected.',
      suggest`If this lasts, run ${command('doctor', [], onNodes(...listNames(present)))} on each voter.`,
      'wait',
    )
  const joining = leaderlessPlan(facts, cell, request)
  if (joining !== undefined) return joining
  if (appliedIndex === 0 && request.backup === undefined)
    return stuck(
      'This node has no copy of its cell’s state, and no leader answers.',
      suggest`Start the other members, or run ${recoverWith([], { on: 'fellow' })} on one of them. If all are lost, run ${FROM_BACKUP}.`,
      'wait',
    )
  const empty = listEmptyVoters(cell)
  const away = voters.filter((one) => !present.includes(one) && !empty.includes(one))
  const missing = away.length === 0 ? '' : `, because these voters are missing: ${namesIn(away)}`
  const emptied = empty.length === 0 ? '' : ` These voters have lost their log, and cannot vote: ${namesIn(empty)}.`
  return takeOver(`The cell has no quorum${missing}.${emptied}`, facts, cell, request)
}

/** A new generation starts only on the survivor that has the most. */
function takeOver(problem: string, { self, refusals }: RunningFacts, cell: CellFacts, request: Request): Plan {
  if (request.isFollowUp || request.accept.length > 0)
    return stuck(problem, suggest`Run ${RECOVER} again if this lasts.`, 'wait')
  const ahead = cell.fellows.filter(
    (one) => one.appliedIndex > cell.appliedIndex && !isAmong([...request.stolen, ...cell.rivals], one),
  )
  const [best] = ahead.toSorted((a, b) => b.appliedIndex - a.appliedIndex)
  if (best !== undefined)
    return stuck(
      problem,
      suggest`${best.name} has later changes than this node, so run ${recoverWith(repeatFlags(request, best), onNodes(best.name))} there.`,
    )
  const away = votersOf(cell).filter(({ isConnected }) => !isConnected)
  // A voter that refuses this node runs, so --lost would be refused.
  const silent = listNames(away.filter((one) => !isAmong(refusals, one)))
  // Each premise has its own advice, because `withReturn` replaces one of them.
  const ifLost = silent.length === 0 ? [] : [suggest`${giveUp(silent)}.`]
  const ifReplaced = suggest`If the machines of the cell were replaced, ${fetchLine('on a new machine', { on: 'fellow' }, 'replaced')}.`
  if (cell.hasMetUnknownFellow && namesNobody(request))
    return planOf({
      problems: [
        'A node that this one does not know claims to be of its cell, so the cell may have gone on with other machines.',
      ],
      advice: [ifReplaced, ...ifLost],
      outlook: 'stuck',
    })
  if (request.backup !== undefined) return restorePlan(problem, request.backup, request, cell)
  // A voter is also without its log while `recover` runs there, so only a person can tell that the log is lost.
  const cause =
    listEmptyVoters(cell).length > 0
      ? 'Let a `recover` that runs there finish first.'
      : 'They run another history, which has no leader either.'
  const ifDamaged =
    silent.length === 1
      ? [
          suggest`If it does not start because its stores are damaged, run ${recoverWith(['--keep', self.name], { if: 'damaged' })} here first.`,
        ]
      : []
  // A node that reaches no fellow cannot tell a lost cell from one that has gone on, which a new generation would split.
  const ways = cell.fellows.length === 0 ? [ifReplaced, ...ifLost, ...ifDamaged] : [...ifLost, ...ifDamaged, ifReplaced]
  if (namesNobody(request) && !mayPresume(request))
    return planOf({
      problems: [problem],
      advice:
        away.length === 0
          ? [
              suggest`${cause} To keep the history of this node, run ${recoverWith(['--keep', self.name], { if: 'chosen' })}. To keep another, do the same there with that node’s name.`,
            ]
          : [
              ...warnOfRemoval(cell),
              suggest`${startThem(away)}, or use ${connectTo(onNodes(...listNames(away)))} if an address has changed.`,
              ...ways,
            ],
      outlook: 'stuck',
    })
  return generationPlan(problem, cell, request)
}

/** A stranger can say this too, so it adds a warning and never replaces the other advice. */
function warnOfRemoval({ disownedBy }: CellFacts): Advice[] {
  if (disownedBy === undefined) return []
  const join = phrase('join with a new ticket in an empty directory', { ...JOIN_ANEW, if: 'chosen' })
  return [
    suggest`${disownedBy} says that this node was removed or replaced. If the cell no longer lists it, stop it, and ${join}.`,
  ]
}

/** The flags that say on another node what the operator has said here. */
function repeatFlags({ lost, stolen, keep }: Request, { name }: Named): string[] {
  const flag = (word: string, nodes: Named[]): string[] => (nodes.length === 0 ? [] : [word, ...listNames(nodes)])
  return [...flag('--lost', lost), ...flag('--stolen', stolen), ...(keep === undefined ? [] : ['--keep', name])]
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
        ? [
            `The places of ${namesIn(others)} in the cell, until they rejoin. Their work is displaced if they have gone on or recovered the cell without this node, and you must then choose one history.`,
          ]
        : []),
      ...describeOrphans(cell, gone),
    ],
    advice: [CONFIRM_ACCESS, ...(others.length > 0 ? adviseSurvivors(others) : []), ...describeGuests(cell, stolen)],
  })
}

export function restorePlan(problem: string, file: string, { lost, stolen }: Request, cell: StoredCell | null): Plan {
  const others = cell?.members.filter(({ seat, isSelf }) => seat !== 'none' && !isSelf) ?? []
  return planOf({
    problems: [problem],
    steps: [
      { kind: 'restore', file, text: `Restore ${file}, with this node as the only voter of a new generation.` },
      ...lost.map(lostStep),
      ...stolen.map(stolenStep),
    ],
    losses: [
      'Every change after the backup was made, including revocations.',
      ...(others.length > 0
        ? [`The later work of ${namesIn(others)}, unless you keep their history or import their exports.`]
        : []),
      ...(cell ? describeOrphans(cell, [...lost, ...stolen]) : []),
      VOID,
    ],
    advice: [
      ...(cell === null || others.length > 0 ? adviseSurvivors(others) : []),
      suggest`If the mesh has other operators, run ${RECOVER} here again when this node runs.`,
    ],
  })
}

function describeOrphans({ folders, members }: StoredCell, gone: readonly Named[]): string[] {
  const former = [...gone, ...members.filter(({ status }) => status === 'revoked')]
  const ids = folders
    .filter(
      ({ owners }) =>
        owners.some((peerId) => isAmong(gone, { peerId })) && owners.every((peerId) => isAmong(former, { peerId })),
    )
    .map(({ id }) => id.slice(0, 12))
  if (ids.length === 0) return []
  return [
    `The only owner of these folders: ${ids.join(', ')}. Nobody can share them again, and only their other devices and recovery keys open them.`,
  ]
}

/** What the cell has committed outlasts its inviter, so only a person can tell a thief's guests from the owner's. */
function describeGuests({ members }: StoredCell, stolen: readonly Named[]): Advice[] {
  return stolen.flatMap(({ peerId, name }) => {
    const guests = members.filter(
      (one) => one.inviter === peerId && one.status === 'active' && !one.isSelf && !isAmong(stolen, one),
    )
    if (guests.length === 0) return []
    return suggest`These members were admitted by ${name}: ${guests.map((one) => one.name).join(', ')}. Revoke any that you do not know with ${command('member rm', ['NAME'], { if: 'stolen' })}.`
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
  const missing = cell.members.filter(
    (one) => one.seat === 'voter' && !one.isConnected && isAmong(validators, one) && !isAmong(facts.refusals, one),
  )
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
      ...describeOrphans(cell, [...lost, ...stolen]),
      'Folders of other cells that no other device can open, unless you have their recovery keys.',
    ],
    advice: [
      ...describeGuests(cell, stolen),
      suggest`To add a machine, run ${command('invite', ['--role', 'full'], { if: 'chosen' })}.`,
    ],
  })
}
