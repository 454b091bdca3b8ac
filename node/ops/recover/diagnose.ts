// Decides what `kairos recover` does. Nothing here reads or changes anything, and the driver asks again after each plan.
import {
  adviceOf,
  command,
  elsewhere,
  FOLLOW_CHAIN,
  FROM_BACKUP,
  JOIN_AGAIN,
  JOIN_ANEW,
  kairos,
  onNodes,
  phrase,
  RECOVER,
  suggest,
  toAdvice,
} from '../../../protocols/shared/advice.ts'
import { refuseBesideLiving } from '../../mesh/cell/index.ts'
import { fetchLine, giveUp, keepOn, listNames, recoverWith } from './advice.ts'
import { diagnoseCell, generationPlan, restorePlan } from './diagnose-cell.ts'
import { diagnoseChain } from './diagnose-chain.ts'
import { describeExport, adviseOnExport, exportPlan, YIELDED } from './diagnose-history.ts'
import { LOSSES, newStoresPlan } from './diagnose-stores.ts'
import {
  awaitConfirmation,
  asksForVote,
  cancelPlan,
  estrangedPlan,
  introduce,
  introductionPlan,
  newKeyPlan,
  requireSilent,
  trustPlan,
  withRefusals,
} from './diagnose-trust.ts'
import { checkPlan } from './invariants.ts'
import { asSentence, isAmong, namesIn, namesNobody, planOf, refusal, sentence, stuck } from './plan.ts'
import type { Facts, Fault, Plan, Request, Step, StoppedFacts, Store } from './plan.ts'
import type { RunningFacts } from './routes.ts'
import { withUnfinished } from './unfinished.ts'

const CELL_FAULT = /^E_(CELL_(SUPERSEDED|LOG_CORRUPT|STATE_CORRUPT|BLOCK_MISSING|BLOCK_CORRUPT)|STATE_DIVERGED)$/
const CHAIN_FAULT = /^E_MESH_(STORE|WAL)_DAMAGED$/
const FORMER_KEY = 'Some folders still have the former key of this node.'
const EMPTY = 'There is no node in this directory.'

/** What setting a damaged store aside means, and what it costs. */
const REPLACEMENTS = {
  db: [
    'Set the main database aside. The node keeps its key, its content, its epochs and the state of its cell.',
    LOSSES.db,
  ],
  journal: ['Set the journal aside, and begin a new one.', LOSSES.memory],
  chain: ['Set the epochs aside, and fetch them from other nodes.', 'Epochs that no other node has.'],
  wal: ['Set the log of this node’s votes aside.', 'This node does not vote on the next epoch.'],
} as const satisfies Partial<Record<Store, readonly [step: string, loss: string]>>

/** Whether the diagnosis has an answer to this reason why a node does not start. */
export function isKnownFault(code: string): boolean {
  return CELL_FAULT.test(code) || CHAIN_FAULT.test(code) || ['E_MEMBER_LEFT', 'E_MEMBERSHIP_MISSING'].includes(code)
}

/**
 * The node comes first, then its cell, and then the chain, because each depends on the one before.
 *
 * @throws {CodedError} E_RECOVERY_REFUSED if the request contradicts the facts
 */
export function diagnose(facts: Facts, request: Request): Plan {
  const plan = decide(facts, request)
  checkPlan(plan, facts, request)
  const owesLine = request.hasNewKey && plan.line === null && !('fault' in facts)
  return owesLine ? { ...plan, introduction: introduce(facts) } : plan
}

function decide(facts: Facts, request: Request): Plan {
  if ('fault' in facts) return diagnoseFault(facts, request)
  if (request.isCopy) return copyPlan(facts)
  const fault = [facts.cell?.problem, facts.chain.problem].find((one) => one && isKnownFault(one.code))
  if (fault) return diagnoseFault({ fault, cell: facts.cell }, request)
  if (request.wish !== undefined) return wishPlan(facts, request)
  if (facts.chain.isNewcomer && facts.chain.problem === null && namesNobody(request))
    return planOf({
      advice: [
        suggest`This node waits to be admitted as an operator, and ${command('status')} says whose vote is awaited.`,
      ],
    })
  requireSilent(facts, request)
  const estranged = estrangedPlan(facts, request)
  if (estranged !== undefined) return estranged
  const first =
    trustPlan(facts, request) ??
    formerKeyPlan(facts, request) ??
    introductionPlan(facts, request) ??
    diagnoseClock(facts, request) ??
    diagnoseCell(facts, request)
  const votes = { ...request, accept: request.accept.filter((terms) => asksForVote(facts, terms)) }
  // Whoever accepts a line has not said that anybody is lost.
  votes.isAttended &&= votes.accept.length === request.accept.length
  const waiting = first && awaitConfirmation(first, facts)
  if (waiting !== undefined) return waiting
  const plan = withUnfinished(first ?? withAbsences(diagnoseChain(facts, votes), facts), facts, request)
  return withLeftovers(withTwins(withRefusals(withReturn(plan, facts), facts, request), facts, request), facts, request)
}

function wishPlan(facts: RunningFacts, request: Request): Plan {
  if (request.wish === 'cancel') return cancelPlan(facts)
  if (request.wish === 'newKey') return newKeyPlan(facts.cell, facts)
  if (request.wish !== 'line') return exportPlan(facts, request)
  if (facts.cell === null)
    throw refusal('only a full node has a recovery line', 'other nodes join again with a new ticket')
  return planOf({ introduction: introduce(facts) })
}

function formerKeyPlan({ hasFormerKey, cell }: RunningFacts, { hasTriedFolders }: Request): Plan | undefined {
  if (!hasFormerKey || hasTriedFolders || !cell?.leader) return undefined
  return planOf({
    problems: [FORMER_KEY],
    steps: [{ kind: 'folders', text: 'Give the folders that this node owns its new key.' }],
  })
}

/** An export asks for a decision, but the command that has made it, or that is about something else, has succeeded. */
function withLeftovers(plan: Plan, { exports, hasFormerKey }: RunningFacts, request: Request): Plan {
  if (plan.steps.length > 0 || (exports.length === 0 && !hasFormerKey)) return plan
  const problems = [
    ...plan.problems,
    ...exports.map((one) => sentence(describeExport(one))),
    ...(hasFormerKey ? [FORMER_KEY] : []),
  ]
  const advice = [
    ...plan.advice,
    ...exports.map((one) => asSentence(adviseOnExport(one))),
    ...(hasFormerKey
      ? [
          suggest`Run ${RECOVER} again when their content is here, or give them up with ${recoverWith(['--cancel'], { if: 'content-lost' })}.`,
        ]
      : []),
  ]
  const isOpen = hasFormerKey || (!request.isFollowUp && namesNobody(request))
  return { ...plan, problems, advice, outlook: plan.outlook === 'fine' && isOpen ? 'stuck' : plan.outlook }
}

function seekingMembers(plan: Plan): Plan {
  return {
    ...plan,
    steps: plan.steps.map((step) => (step.kind === 'new-key' ? { ...step, seeksMembers: true } : step)),
  }
}

function diagnoseFault(facts: StoppedFacts, request: Request): Plan {
  const { fault } = facts
  const problem = sentence(fault.message)
  if (facts.missing !== undefined) return newStoresPlan(facts, request)
  if (request.wish === 'newKey' && CELL_FAULT.test(fault.code)) return seekingMembers(newKeyPlan(facts.cell))
  if (request.wish !== undefined)
    throw refusal(`this node does not start: ${fault.message}`, suggest`run ${RECOVER} without flags first`)
  if (CELL_FAULT.test(fault.code)) return diagnoseCellFault(facts, request)
  if (CHAIN_FAULT.test(fault.code)) return replacementPlan(fault, fault.code.includes('WAL') ? 'wal' : 'chain')
  if (facts.damaged !== undefined) return replacementPlan(fault, facts.damaged)
  if (fault.code === 'E_MEMBER_LEFT')
    return stuck(problem, asSentence(adviceOf(fault, phrase('join with a new ticket', JOIN_ANEW))))
  if (request.backup === undefined)
    return stuck(
      EMPTY,
      suggest`If the node lies on a drive that is not mounted, mount it. If another full node of the cell is left, run ${recoverWith([], { on: 'fellow' })} there. If all are lost, run ${FROM_BACKUP} here.`,
    )
  return emptyDirectoryPlan(facts, request.backup, request)
}

/** An empty directory is no member, so it cannot ask who leads. Any member that runs can, and has more than a backup. */
function emptyDirectoryPlan({ backup, cell }: StoppedFacts, file: string, request: Request): Plan {
  if (backup?.hasKey === false)
    return planOf({
      problems: [EMPTY],
      steps: [{ kind: 'restore', file, text: `Restore ${file} as the first node of a new mesh.` }],
      losses: [`Every change after ${backup.created}, and the old mesh, because the backup has no key of it.`],
    })
  const thieves = [...request.stolen, ...(cell?.members.filter(({ isSelf }) => isSelf && request.isSelfStolen) ?? [])]
  refuseBesideLiving(backup?.answering.filter((one) => !isAmong(thieves, one)) ?? [], 'restore')
  const plan = restorePlan(EMPTY, file, request, cell)
  const asked =
    backup === undefined
      ? 'The restore is refused if a member answers at an address in the backup.'
      : `No member answers at the addresses that it had on ${backup.created}.`
  const unseen = `${asked} If one runs elsewhere, you must choose between its history and this one.`
  if (!request.isSelfStolen) return { ...plan, losses: [...plan.losses, unseen] }
  // The new key comes before the first start, so that the node never runs with the stolen one.
  const { steps, losses, advice } = newKeyPlan(cell)
  return {
    ...plan,
    steps: plan.steps.toSpliced(1, 0, ...steps),
    losses: [...new Set([...plan.losses, ...losses.slice(1), unseen])],
    advice: [...advice, ...plan.advice],
  }
}

function replacementPlan({ message }: Fault, store: keyof typeof REPLACEMENTS): Plan {
  const [text, loss] = REPLACEMENTS[store]
  return planOf({
    problems: [`A store is damaged: ${message}.`],
    steps: [{ kind: 'set-aside', store, text }],
    losses: [loss],
  })
}

/** The node cannot ask its cell with the stores that it has, so it first tries to rejoin without them. */
function diagnoseCellFault({ fault, cell, supersededBy }: StoppedFacts, request: Request): Plan {
  const problem = sentence(fault.message)
  const gone = [...request.lost, ...request.stolen]
  const others = cell?.members.filter(({ seat, isSelf }) => seat !== 'none' && !isSelf) ?? []
  const isSuperseded = fault.code === 'E_CELL_SUPERSEDED'
  const isKept = cell?.members.some((one) => one.isSelf && [one.name, one.peerId].includes(request.keep!)) === true
  if (isKept && isSuperseded) return generationPlan(problem, cell!, request)
  // A later generation may only be stopped, and any old member may run it, so it must be named as gone.
  const isLast = isSuperseded
    ? gone.some(({ name }) => name === supersededBy) || (gone.length > 0 && others.every((one) => isAmong(gone, one)))
    : others.every((one) => one.seat !== 'voter' || isAmong(gone, one))
  const ownPlan = cell !== null && (isLast || isKept) ? generationPlan(problem, cell, request) : undefined
  const fallback = request.backup === undefined ? ownPlan : restorePlan(problem, request.backup, request, cell)
  const isAlone = cell !== null && others.length === 0 && !isSuperseded
  if (fallback !== undefined && (isAlone || request.stolen.some(({ name }) => name === supersededBy))) return fallback
  const text = `Set this node’s copy of the cell’s state aside, and join the cell again if its leader answers.${fallback ? ' The other steps follow only if no leader answers.' : ''}`
  const voters = others.filter(({ seat }) => seat === 'voter')
  const isOneOfTwo = voters.length === 1 && cell!.members.some(({ isSelf, seat }) => isSelf && seat === 'voter')
  const fellow = isOneOfTwo && !isSuperseded && fallback === undefined ? voters[0]!.name : undefined
  const first = fellow && suggest`${fellow} has no quorum without this node, until ${keepOn(fellow)} has run there.`
  const rejoin: Step = {
    kind: 'rejoin',
    text,
    ...(cell === null && { isUnreadable: true }),
    ...(fellow && { fellow }),
  }
  return planOf({
    // A person reads only the problems, the steps and the losses before the question.
    problems: first ? [problem, first.text] : [problem],
    steps: [rejoin, ...(fallback?.steps ?? [])],
    advice: first ? [phrase(`Recover the cell on ${fellow} first, unless you have done so.`, ...first.actions)] : [],
    losses: [YIELDED, ...(fallback?.losses ?? [])],
  })
}

function copyPlan({ twins, self }: RunningFacts): Plan {
  if (!isAmong(twins, self))
    throw refusal(
      'no member sees a second machine with the key of this node, so this may be the only one',
      `start the original too, and run the command again when ${kairos('status')} reports both`,
    )
  return planOf({
    problems: ['Two machines use the key of this node.'],
    steps: [{ kind: 'retire', text: 'Stop this copy, and set its key and its stores aside.' }],
    losses: ['Whatever only this copy has stored.'],
    advice: [
      suggest`To add this machine to the mesh, run ${{ ...JOIN_ANEW, args: ['TICKET', '--name', 'NAME'] }} with a name of its own.`,
    ],
  })
}

/** The report outlasts the copy by minutes, so it does not stand in the way of another recovery. */
function withTwins(plan: Plan, { twins, self }: RunningFacts, { stolen }: Request): Plan {
  const open = twins.filter((twin) => !isAmong(stolen, twin))
  if (open.length === 0) return plan
  const revoke = recoverWith(['--stolen', ...listNames(open)], {
    on: isAmong(open, self) ? 'fellow' : 'here',
    if: 'stolen',
  })
  const advice = suggest`Run ${recoverWith(['--copy'], { on: 'copy' })} on the machine that is the copy. If that machine is not yours, run ${revoke} on another member. The report ends a few minutes after the copy has stopped.`
  const problems = [...plan.problems, `Two machines use the key of ${namesIn(open)}.`]
  return { ...plan, problems, advice: [...plan.advice, advice], outlook: plan.outlook === 'wait' ? 'wait' : 'stuck' }
}

function withReturn(plan: Plan, { isStranded }: RunningFacts): Plan {
  if (!isStranded || plan.steps.length > 0) return plan
  const ifReplaced = { if: 'replaced' } as const
  const advice = suggest`If the machines of the cell were replaced, ${fetchLine('on one of them', { on: 'fellow' }, 'replaced')}. Or run ${elsewhere('invite')} there, stop this node, and run ${{ ...JOIN_AGAIN, ...ifReplaced }} in this directory, which keeps its data. If this node reaches another operator, ${{ ...FOLLOW_CHAIN, ...ifReplaced }} is enough.`
  const others = plan.advice.filter((one) => !toAdvice(one).actions.some((action) => action.if === 'replaced'))
  return { ...plan, advice: [advice, ...others] }
}

function withAbsences(plan: Plan, { cell, refusals, self }: RunningFacts): Plan {
  const silent = cell?.members.filter((one) => !one.isConnected && !isAmong(refusals, one)) ?? []
  const away = silent.filter(({ seat, isJoining }) => /voter|left-behind/.test(seat) || isJoining)
  const rivals = cell?.rivals ?? []
  const advice = [...plan.advice]
  if (away.length > 0)
    advice.push(
      suggest`These members are away: ${namesIn(away)}. ${phrase(away.length === 1 ? 'Start it' : 'Start them', command('run', [], onNodes(...listNames(away))))}. ${giveUp(listNames(away))}.`,
    )
  if (rivals.length > 0)
    advice.push(
      suggest`To bring ${namesIn(rivals)} into this history, run ${recoverWith(['--keep', self.name], onNodes(...listNames(rivals)))} there.`,
    )
  return { ...plan, advice }
}

function diagnoseClock({ clock, cell }: RunningFacts, request: Request): Plan | undefined {
  // Revoking a key cannot wait for a clock, and the chain's part of a reset comes later.
  if (request.isFollowUp || !namesNobody(request)) return undefined
  const jump = `The clock has jumped ahead to ${clock.system}, or this node was off for a long time.`
  // Only a person knows whether the time is right, and a wrong one would delete what has not expired.
  if (clock.isUnconfirmed && !request.isAttended)
    return stuck(
      jump,
      suggest`If that time is right, run ${command('time trust', [], { if: 'right-time' })}. Otherwise set the clock.`,
    )
  if (clock.isUnconfirmed)
    return planOf({
      problems: [jump],
      steps: [{ kind: 'trust-time', text: 'Confirm that this time is right. If it is not, say no and set the clock.' }],
      losses: ['Pins, tickets and tokens that have expired by that time.'],
    })
  // The reset is a command of the cell, so a cell without a leader is recovered first.
  if (!clock.isBehindRecords || cell?.leader === null) return undefined
  return planOf({
    problems: [`The cell or the chain has recorded a time that lies in the future. This clock shows ${clock.system}.`],
    steps: [{ kind: 'reset-time', text: 'Take the recorded times back. The clocks of all members must be right.' }],
    losses: ['Open tickets become void, a new journal begins, and verifiers show a break in the chain.'],
  })
}
