import { isDeepStrictEqual } from 'node:util'
import {
  adviceOf,
  command,
  elsewhere,
  kairos,
  onNodes,
  phrase,
  RECOVER,
  suggest,
} from '../../../protocols/shared/advice.ts'
import { someOf } from '../../base/cli/text.ts'
import { shortId } from '../../mesh/chain/index.ts'
import { foundResolution } from '../../mesh/membership/index.ts'
import { giveUp, listNames, recoverWith, sendLine, startThem } from './advice.ts'
import { CAUTION, introduce } from './diagnose-trust.ts'
import { lineOf, type Terms } from './line.ts'
import {
  allOperators,
  asSentence,
  isAmong,
  mayPresume,
  namesIn,
  namesNobody,
  planOf,
  refusal,
  sentence,
  stuck,
} from './plan.ts'
import type { Advice, Change, Plan, Request, Step } from './plan.ts'
import type { ChainFacts, RunningFacts } from './routes.ts'

type Operator = ChainFacts['operators'][number]

const BREAK = 'Verifiers show a break in the chain. No final epoch is lost.'
const MISSING =
  'The missing epochs, and the seats of operators who joined in them. Verifiers show a break in the chain.'
const REFETCH: Step = { kind: 'set-aside', store: 'chain', text: 'Set the epochs aside, and fetch them again.' }

function powerOf(members: Operator['members']): number {
  return members.reduce((sum, { power }) => sum + power, 0)
}

function isValidator({ operators }: ChainFacts): boolean {
  return operators.some(({ members }) => members.some(({ isSelf, power }) => isSelf && power > 0))
}

/** A node that is no validator is sure to be connected only to those of its own cell, and only if it is a full node. */
function missingValidators({ chain, self, cell }: RunningFacts): Operator['members'] {
  const seen = chain.operators.filter((one) => isValidator(chain) || (cell !== null && one.cell === self.cell))
  return seen.flatMap(({ members }) => members.filter(({ power, isConnected }) => power > 0 && !isConnected))
}

/** A quiet chain shows no halt for a long time, so the missing power counts too. */
export function isHalted(facts: RunningFacts): boolean {
  const { duty, problem, operators } = facts.chain
  if (duty === 'pledged' || duty === 'signed' || duty === 'undecided') return true
  // Absent validators show only as a problem.
  if (/^E_(MESH_(NO_QUORUM|HALTED|WAL_AHEAD)|CHAIN_RECOVERING)$/.test(problem?.code ?? '')) return true
  return 3 * powerOf(missingValidators(facts)) >= powerOf(operators.flatMap(({ members }) => members))
}

/** Validators that have stopped for a recovery stay connected, and the silence shows that only a minute later. */
function canCarryMotions(facts: RunningFacts, accept: readonly Terms[] = []): boolean {
  const { operators } = facts.chain
  // The request of a line's sender may not have reached its validators yet.
  const isSender = (one: Operator): boolean => one.hasStopped && accept.some(({ cell }) => cell === one.cell)
  const stopped = operators.flatMap((one) => one.members.filter(({ hasStopped }) => hasStopped || isSender(one)))
  const silent = [...new Set([...stopped, ...missingValidators(facts)])]
  return !isHalted(facts) && 3 * powerOf(silent) < powerOf(operators.flatMap(({ members }) => members))
}

/** The validators of this cell that it has revoked or left behind, and that are not running. */
function formerValidators({ chain, cell }: RunningFacts): Operator['members'] {
  const former = cell?.members.filter(({ seat }) => seat === 'none' || seat === 'left-behind') ?? []
  const absent = chain.operators.flatMap(({ members }) => members).filter((one) => one.power > 0 && !one.isConnected)
  return absent.filter(({ peerId }) => former.some((one) => one.peerId === peerId))
}

/** The cell works when this is called. */
export function diagnoseChain(facts: RunningFacts, request: Request): Plan {
  const { chain, self } = facts
  const own = ownCopyPlan(facts, request)
  if (own !== undefined) return own
  const isOperator = facts.cell !== null && chain.operators.some(({ cell }) => cell === self.cell)
  const problem = chain.problem === null ? 'The chain has halted.' : sentence(chain.problem.message)
  if (!isOperator && request.accept.length + request.without.length > 0)
    throw refusal('only a full node of an operator can decide that', 'run the command on such a node')
  // Nobody serves epochs to a former operator, and `withUnfinished` says how it can return.
  if (chain.problem?.code === 'E_SYNC_NOBODY' && facts.unfinished?.some(({ kind }) => kind === 'unseated'))
    return planOf({})
  if (chain.healsItself) return stuck(problem, 'The cell recovers the chain by itself while this node runs.', 'wait')
  if (chain.hasNoVote && isHalted(facts))
    return stuck(problem, 'This operator has no vote. The others start their nodes, or recover the chain.')
  if (isOperator && request.accept.length > 0) return acceptancePlan(facts, request)
  const asking =
    chain.unaccepted === null && request.without.length === 0 && !request.isFollowUp ? (facts.requests ?? []) : []
  if (asking.length > 0)
    return planOf({
      problems: asking.map(({ message }) => `The operator ${message}.`),
      advice: asking.map(({ remedy, actions = [] }) => asSentence(phrase(remedy!, ...actions))),
      outlook: 'stuck',
    })
  if (isOperator && request.without.length === 0 && chain.problem?.details?.kind === 'operator-forgotten')
    return { ...stuck(problem, bringBack(chain.problem.details.values)), introduction: introduce(facts) }
  if (isOperator && (isHalted(facts) || (chain.isInFuture && namesNobody(request))))
    return haltedPlan(facts, request, problem)
  if (isHalted(facts))
    return stuck(problem, suggest`Run ${recoverWith([], { on: 'cells' })} on a full node of an operator.`)
  // A node that the command has just started again is alone until its peers have connected.
  // A node that has just started may ask for epochs before it knows its peers, or the recoveries that its cell has accepted.
  const outlook = request.isFollowUp && /^E_SYNC_(NOBODY|PRUNED)$/.test(chain.problem?.code ?? '') ? 'wait' : 'stuck'
  if (chain.problem !== null)
    return stuck(problem, asSentence(adviceOf(chain.problem, 'look at the log of this node')), outlook)
  return isOperator ? motionsPlan(facts, request) : planOf({})
}

function bringBack(peerIds: string[] = []): Advice {
  const send = sendLine(`Have the line of ${kairos('recover --line')} accepted on that node`, onNodes(...peerIds))
  return suggest`${send}. It then gives up the epochs that it has made alone, and asks for your vote.`
}

/** The chain may be running, but this node does not follow it. */
function ownCopyPlan(facts: RunningFacts, request: Request): Plan | undefined {
  const { chain } = facts
  const { problem, offered } = chain
  if (chain.isContradicted)
    return planOf({
      problems: ['This node took epochs from another cell, and its own cell has different ones.'],
      steps: [REFETCH],
      losses: ['The epochs that this node has now. A full node of its cell must be running.'],
    })
  if (chain.isAbandoned && !request.isFollowUp)
    return planOf({
      problems: ['This node follows the chain of a history that its cell has given up.'],
      steps: [{ ...REFETCH, kind: 'set-aside', store: 'mesh' }],
      losses: ['The epochs of that history. A full node of the cell must be running.'],
    })
  if (problem?.code === 'E_CHAIN_RECOVERED' && offered !== null) {
    const { checkpoint, by, height } = offered
    const text =
      suggest`Follow the recovery at the checkpoint ${checkpoint}. Only ${by} vouches for it, so compare it with ${elsewhere('chain status', [], { on: 'cells' })} at an operator whom you trust.`
        .text
    const isPast = chain.height >= height
    return planOf({
      problems: [sentence(problem.message)],
      steps: [...(isPast ? [REFETCH] : []), { kind: 'follow', checkpoint, text }],
      losses: isPast ? ['The epochs that this node has on the old chain since the halt.'] : [],
      advice: [
        suggest`If the recovery has removed this operator, the others can add it with ${elsewhere('validator move', ['operator'], { on: 'cells' })}.`,
      ],
    })
  }
  const lacksEpochs = problem?.details?.kind === 'epochs-missing'
  return lacksEpochs ? missingEpochsPlan(facts, request, sentence(problem.message)) : undefined
}

/** This node has voted on later epochs than it has. */
function missingEpochsPlan(facts: RunningFacts, request: Request, problem: string): Plan {
  const [{ chain, cell }, { isFollowUp }] = [facts, request]
  const away = cell?.members.filter(({ seat, isConnected }) => seat !== 'none' && !isConnected) ?? []
  const isAway = cell === null || away.length > 0
  const isCutOff = chain.operators.length > 1 && chain.operators.filter(({ isPresent }) => isPresent).length === 1
  if ((isCutOff || request.without.length > 0) && !isAway && chain.behind === 0) {
    // The other operators have those epochs, so they count as gone only if they are named.
    return haltedPlan(facts, { ...request, isAttended: false }, problem, MISSING)
  }
  if (isAway || isFollowUp || chain.behind > 0 || chain.operators.length > 1) {
    // A node that refuses this one runs, so --lost would be refused.
    const silent = away.filter((one) => !isAmong(facts.refusals, one))
    const exits =
      silent.length > 0
        ? [suggest`${startThem(silent)}, which may have those epochs. ${giveUp(listNames(silent))}.`]
        : adviseOnAbsent(facts, [])
    const again = suggest`Start the nodes that have those epochs. If no node has them, run ${RECOVER} again.`
    return planOf({ problems: [problem], advice: exits.length > 0 ? exits : [again], outlook: 'wait' })
  }
  const problems = [`${problem} No other member has the later ones.`]
  // Without its log, the only validator would sign other epochs at the same heights, and no verifier would see a break.
  if (chain.operators[0]!.members.every(({ isSelf, power }) => isSelf || power === 0))
    return { ...recoveryPlan(chain, [], []), problems, losses: [MISSING] }
  return planOf({
    problems,
    steps: [{ kind: 'set-aside', store: 'mesh', text: 'Set the epochs and the votes of this node aside.' }],
    losses: ['The missing epochs. The chain begins again from what the other nodes have, or else from its genesis.'],
  })
}

function haltedPlan(facts: RunningFacts, request: Request, problem: string, loss = BREAK): Plan {
  const { chain, meshId } = facts
  const { underWay, unaccepted, isInFuture } = chain
  requireAbsent(chain, request.without)
  const absent = chain.operators.filter(({ isPresent }) => !isPresent).map(({ cell }) => cell)
  const isOwnAccident = unaccepted !== null || formerValidators(facts).length > 0 || isInFuture
  // After an accident of its own, this cell may be the one that is cut off.
  const silent = absent.filter((cell) => !facts.refusals.some((one) => one.cell === cell))
  const returned = underWay?.without.filter((cell) => !absent.includes(cell)) ?? []
  if (returned.length > 0 && underWay?.hasSigned === false && request.without.length === 0)
    return stuck(
      `This cell has asked for a recovery without ${someOf(returned)}, which is connected now.`,
      suggest`Run ${recoverWith(['--cancel'])} to withdraw, so that the chain goes on with that operator.`,
    )
  // A signer cannot withdraw, so it finishes the recovery together with those who have returned.
  const presumed =
    underWay?.without.filter((cell) => absent.includes(cell)) ?? (mayPresume(request) && !isOwnAccident ? silent : [])
  const without = (request.without.length > 0 ? request.without : presumed).toSorted()
  const isShared = chain.operators.length - without.length > 1
  const line = isShared ? lineOf(meshId, termsOf(facts, without)) : null
  const problems = [isInFuture ? 'The time of the chain lies in the future.' : problem]
  if (absent.some((cell) => !without.includes(cell))) {
    // A line without terms would make the others stop voting, although the absent operators may return.
    const isDecided = without.length > 0 || isOwnAccident || underWay !== null
    return planOf({
      problems,
      advice: [...adviseOnAbsent(facts, without), ...offerWithdrawal(underWay)],
      line: isDecided ? line : null,
      outlook: 'wait',
    })
  }
  if (underWay !== null && isDeepStrictEqual(underWay.without, without)) return waitingPlan(underWay, line)
  const missing = missingValidators(facts)
  const isAbstaining = chain.problem?.code === 'E_MESH_WAL_AHEAD'
  // A validator keeps its power for an epoch after its operator has dropped it. Nobody can start or remove such a node.
  const mayReturn = missing.length > 0 || (isShared && !(chain.lacksUnlisted && isValidator(chain)))
  if (without.length === 0 && !isOwnAccident && !isAbstaining && underWay === null && mayReturn) {
    const who = missing.length === 0 ? 'The validators that are missing' : `The validators ${namesIn(missing)}`
    const cells = chain.operators.filter(({ members }) => members.some((one) => missing.includes(one)))
    const start = phrase(`${who} must be started`, command('run', [], onNodes(...listNames(missing))))
    const theirs = recoverWith([], { on: 'cells', names: cells.map(({ cell }) => cell) })
    // The plan goes on to say how this cell gives up its own members.
    const isOwn = cells.length === 1 && cells[0]!.cell === facts.self.cell
    return stuck(
      problem,
      isOwn ? suggest`${start}.` : suggest`${start}. If they are lost, their operator runs ${theirs}.`,
    )
  }
  const plan = recoveryPlan(chain, without, [], loss)
  const unknown = 'If operators have joined in epochs that this node lacks, the mesh is split.'
  const isUnsure = chain.operators.length === 1 && chain.problem?.code === 'E_MESH_HALTED'
  // A single operator gets here after its own accident only if a person must decide.
  const isEnding = chain.operators.length === 1 && chain.problem === null && !isOwnAccident
  // A node that has just rejoined has the epochs from before the accident, and its leader may have recovered the chain.
  const isUninformed = chain.problem?.code === 'E_SYNC_NOBODY' && facts.cell?.leader?.peerId !== facts.self.peerId
  if ((isUnsure || isEnding || isUninformed) && request.isFollowUp)
    return stuck(problem, suggest`If this lasts, run ${RECOVER} again.`, 'wait')
  return { ...plan, problems, losses: [...plan.losses, ...(isUnsure ? [unknown] : [])], line }
}

/** @param apartFrom - the operators that are left out, or known to be at work */
function adviseOnAbsent({ chain, refusals }: RunningFacts, apartFrom: readonly string[]): Advice[] {
  const away = chain.operators
    .filter(({ cell, isPresent }) => !isPresent && !apartFrom.includes(cell))
    .map(({ cell }) => cell)
    .filter((cell) => !refusals.some((one) => one.cell === cell && one.isKnown))
  if (away.length === 0) return []
  return [
    suggest`No node of ${someOf(away)} is connected, and every remaining operator must take part. ${giveUp([...(chain.underWay?.without ?? []), ...away])}.`,
    sendLine(
      `If such an operator has moved to other machines, it must accept the line that ${kairos('recover --line')} prints here.`,
      {
        on: 'cells',
        names: away,
        if: 'replaced',
      },
    ),
  ]
}

function requireAbsent(chain: ChainFacts, without: readonly string[]): void {
  const present = allOperators(chain).find(({ cell, isPresent }) => isPresent && without.includes(cell))
  if (present !== undefined)
    throw refusal(
      `a node of the cell ${present.cell} is connected, so that operator is not gone`,
      `a running chain removes an operator by ${kairos('validator move remove-operator CELL')}, and a halted one by ${kairos('chain recover --without CELL')}`,
    )
}

function recoveryPlan(
  { operators, motions, dropsMotions }: ChainFacts,
  without: string[],
  accept: string[],
  loss = BREAK,
): Plan {
  const power = (some: Operator[]): number => powerOf(some.flatMap(({ members }) => members))
  const isMinority = 2 * power(operators.filter(({ cell }) => !without.includes(cell))) <= power(operators)
  const terms = without.length === 0 ? '' : ` without ${without.join(', ')}`
  const text = `Sign a recovery of the chain${terms}. This cell stops voting until all remaining operators have done the same.`
  return planOf({
    steps: [{ kind: 'recover-chain', without, accept, text }],
    losses: [
      loss,
      ...(dropsMotions && motions.length > 0
        ? [
            `These motions, which must be made again: ${motions.map(({ id }) => shortId(id)).join(', ')}. ${kairos('validator motions')} describes them.`,
          ]
        : []),
      ...(without.length > 0
        ? [`The seat of ${without.join(', ')}. If they are only cut off and recover too, the mesh is split.`]
        : []),
      ...(isMinority
        ? [`The trust of verifiers, until they get the checkpoint that ${kairos('chain status')} prints.`]
        : []),
    ],
  })
}

function offerWithdrawal(underWay: ChainFacts['underWay']): Advice[] {
  return underWay?.hasSigned === false
    ? [suggest`Until this cell has signed, ${recoverWith(['--cancel'], { if: 'chosen' })} withdraws its request.`]
    : []
}

function waitingPlan(underWay: NonNullable<ChainFacts['underWay']>, line: string | null): Plan {
  const { waiting } = underWay
  const obstacles = waiting.filter(({ kind }) => kind !== 'operator' && kind !== 'unsigned')
  const advice = obstacles.map(({ kind, text, actions = [] }) =>
    kind === 'unaccepted'
      ? `Another cell has changed its members. Pass the lines of all operators to one ${kairos('recover --accept')}.`
      : phrase(`The recovery is held up: ${text}.`, ...actions),
  )
  const problems = ['This operator has asked for a recovery of the chain, which is not complete yet.']
  return planOf({
    problems,
    advice: [...advice, ...offerWithdrawal(underWay)],
    line,
    outlook: obstacles.length > 0 || !waiting.some(({ kind }) => kind === 'operator') ? 'wait' : 'fine',
  })
}

export function termsOf({ chain: { height, unaccepted }, self, contact }: RunningFacts, without: string[]): Terms {
  return {
    cell: self.cell,
    epoch: height,
    ...(unaccepted !== null && { contact }),
    without,
    ...(unaccepted?.type === 'cell-generation' && { generation: unaccepted.generation }),
    ...(unaccepted !== null && 'members' in unaccepted && { members: [...unaccepted.members] }),
  }
}

/** A change that the operators have not made yet, in words. */
interface Wanted {
  change: Change
  text: string
}

function wantedBy({ cell, without = [], generation, members, found }: Terms, chain: ChainFacts): Wanted[] {
  const operators = allOperators(chain)
  const known = operators.find((one) => one.cell === cell)
  const wanted = without
    .filter((gone) => operators.some((one) => one.cell === gone))
    .map((gone): Wanted => ({
      change: { type: 'operator-remove', cell: gone },
      text: `the operator ${gone} is removed`,
    }))
  const nameOf = (peer: string): string => known?.members.find(({ peerId }) => peerId === peer)?.name || peer
  const text = `the cell ${cell} goes on with the node${members?.length === 1 ? '' : 's'} ${members?.map(nameOf).join(', ')}`
  const listed = new Set(known?.members.map(({ peerId }) => peerId))
  if (members !== undefined && generation !== undefined && generation > (known?.generation ?? 0))
    wanted.push({ change: { type: 'cell-generation', cell, generation, members }, text })
  if (members !== undefined && generation === undefined && !isDeepStrictEqual(listed, new Set(members)))
    wanted.push({ change: { type: 'cell-members', cell, members }, text })
  if (found !== undefined && known?.found !== found) {
    const change: Change = { type: 'resolution', ...foundResolution(cell, found) }
    wanted.push({ change, text: `${nameOf(found)} of the cell ${cell} may invite new operators` })
  }
  return wanted
}

function votingSteps(wanted: readonly Wanted[], { motions }: ChainFacts): Step[] {
  return wanted.flatMap(({ change, text }): Step[] => {
    const open = motions.find((motion) => isDeepStrictEqual(motion.change, change))
    if (open === undefined) return [{ kind: 'move', change, text: `Move that ${text}.` }]
    return open.needsOwnVote ? [{ kind: 'vote', motion: open.id, text: `Vote that ${text}.` }] : []
  })
}

/** The chain runs, so the operators decide by motions. */
function motionsPlan(facts: RunningFacts, request: Request): Plan {
  const { chain } = facts
  requireAbsent(chain, request.without)
  const terms = termsOf(facts, request.without)
  const wanted = wantedBy(terms, chain)
  if (wanted.length === 0) return planOf({})
  if (!canCarryMotions(facts))
    return haltedPlan(facts, request, 'An operator has stopped voting, and asks for a recovery of the chain.')
  const all = chain.operators.flatMap((one) => one.members)
  const decidesAlone = 3 * powerOf(all.filter(({ isSelf }) => isSelf)) > 2 * powerOf(all)
  const steps = isValidator(chain) ? votingSteps(wanted, chain) : []
  return planOf({
    problems: wanted.map(({ text }) => `The validators have not decided yet that ${text}.`),
    steps,
    line: decidesAlone ? null : lineOf(facts.meshId, terms),
    outlook: decidesAlone && steps.length === 0 ? 'wait' : 'fine',
  })
}

function listRisks(chain: ChainFacts, accept: readonly Terms[]): string[] {
  const displaced = accept.flatMap(({ cell, members }) => {
    const signers = allOperators(chain).find((one) => one.cell === cell)?.members ?? []
    return signers.filter(({ peerId, isConnected }) => isConnected && members?.includes(peerId) === false)
  })
  return [
    ...(displaced.length > 0
      ? [`The place and the later work of these signers, which still answer: ${namesIn(displaced)}.`]
      : []),
    CAUTION,
  ]
}

function acceptancePlan(facts: RunningFacts, request: Request): Plan {
  const [{ chain, self }, { accept, isFollowUp }] = [facts, request]
  const wanted = accept.flatMap((terms) => wantedBy(terms, chain))
  const isBare = ({ without, members, found, epoch }: Terms) =>
    !without && !members && !found && epoch >= chain.recoveredAt
  const isBareOpen = accept.some(isBare)
  const outranked = accept.find(({ cell, generation = Infinity, contact, members = [] }) => {
    const known = allOperators(chain).find((one) => one.cell === cell)
    return (
      contact &&
      known &&
      generation <= known.generation &&
      !known.members.some(({ peerId }) => members.includes(peerId))
    )
  })
  if (wanted.length === 0 && outranked !== undefined)
    return stuck(
      `The chain has another generation of the cell ${outranked.cell}, of which the sender did not know.`,
      suggest`The sender can fetch the epochs now. Its operator runs ${recoverWith([], { on: 'cells', names: [outranked.cell] })} again, and sends you a new line.`,
    )
  if (wanted.length === 0 && !isBareOpen) return planOf({})
  const without = [...new Set(wanted.flatMap(({ change }) => (change.type === 'operator-remove' ? change.cell : [])))]
  if (without.includes(self.cell))
    throw refusal(
      'the recovery line says that this operator is gone',
      'tell the sender of the line that this operator is still here',
    )
  if (!isFollowUp) requireAbsent(chain, without)
  const asked = wanted.length === 0 ? 'the chain is recovered' : wanted.map(({ text }) => text).join(', and that ')
  const problems = [`The cell ${someOf(accept.map(({ cell }) => cell))} asks that ${asked}.`]
  const caution = listRisks(chain, accept)
  if (canCarryMotions(facts, accept) && !isBareOpen) {
    if (!isValidator(chain))
      throw refusal('only validators vote', `${kairos('validators')} lists them; accept the line there`)
    const steps = votingSteps(wanted, chain)
    const advice = ['This operator has voted. The change holds when more than two thirds of the voting power agree.']
    return planOf(steps.length > 0 ? { problems, steps, losses: caution } : { advice })
  }
  // If this cell has had an accident too, the others must accept its line in return.
  const line = chain.unaccepted === null ? null : lineOf(facts.meshId, termsOf(facts, without.toSorted()))
  if (isFollowUp && chain.underWay !== null) {
    const waiting = waitingPlan(chain.underWay, line)
    const late = accept.filter(
      ({ cell }) => cell !== self.cell && !chain.operators.some((one) => one.cell === cell && one.hasStopped),
    )
    const advice = late.map(
      ({ cell }) =>
        suggest`The operator of ${cell} starts its node, and runs ${recoverWith([], { on: 'cells', names: [cell] })} again.`,
    )
    const absences = adviseOnAbsent(facts, [...chain.underWay.without, ...accept.map(({ cell }) => cell)])
    return { ...waiting, advice: [...advice, ...absences, ...waiting.advice] }
  }
  const needed = chain.operators.filter(({ cell, isPresent }) => !isPresent && !without.includes(cell))
  if (wanted.length === 0 && needed.length > 0)
    return haltedPlan(facts, { ...request, isAttended: false }, problems[0]!)
  const speakers = wanted.flatMap(({ change }) => ('members' in change ? change.members : []))
  const plan = recoveryPlan(chain, without.sort(), speakers)
  return { ...plan, problems, losses: [...plan.losses, ...caution] }
}
