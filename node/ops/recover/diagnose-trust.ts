// Nodes that refuse each other, and the carried line that ends that. A line never revives a revoked key.
import {
  command,
  connectTo,
  JOIN_AGAIN,
  JOIN_ANEW,
  kairos,
  onNodes,
  phrase,
  RECOVER,
  suggest,
  type Advice as Suggestion,
} from '../../../protocols/shared/advice.ts'
import { describeEstranged, type Estranged } from '../../mesh/cell/index.ts'
import { describeRefusal } from '../../mesh/membership/index.ts'
import { CONFIRM_ACCESS, fetchLine, listNames, NEW_KEY, recoverWith, sendLine } from './advice.ts'
import { lineOf, type Terms } from './line.ts'
import {
  allOperators,
  isAmong,
  namesIn,
  namesNobody,
  planOf,
  refusal,
  sentence,
  stuck,
  UNTIL_CONNECTED_MS,
  VOID,
  WITHDRAW,
} from './plan.ts'
import type { Advice, Change, Plan, Request, Step } from './plan.ts'
import type { ChainFacts, RunningFacts, StoredCell } from './routes.ts'

export const CAUTION =
  'Anybody can ask for this, also a thief. Accept it only if you have the words or the line from that operator in person.'
const HEARSAY = 'Another node says that the key of this node is revoked, but no epoch here confirms that.'
const TAKE_NEW_KEY = suggest`run ${NEW_KEY}, which continues the cell from this node under another key`

/** The line that only says who and where this node is. */
export function introduce({ meshId, self, chain, contact, cell }: RunningFacts): string | null {
  return cell && lineOf(meshId, { cell: self.cell, epoch: chain.height, contact, only: 'key' })
}

function listSenders({ self }: RunningFacts, { accept }: Request) {
  return accept.flatMap(({ cell, contact }) => (contact && contact.key !== self.peerId ? { ...contact, cell } : []))
}

/** The first plan of `--accept`. It needs no certificate, connection or quorum. */
export function trustPlan(facts: RunningFacts, request: Request): Plan | undefined {
  if (request.isTrusted) return undefined
  for (const terms of request.accept) requireAcceptable(facts, request, terms)
  const { chain, connected, self } = facts
  // The stored line is also what tells a node that has recovered the chain alone of an operator that it has forgotten.
  const isAlone = chain.recoveredAt > 0 && chain.operators.every(({ cell }) => cell === self.cell)
  const senders = listSenders(facts, request).filter(
    ({ key, cell }) => !connected.includes(key) || (isAlone && cell !== self.cell),
  )
  if (senders.length === 0) return undefined
  return planOf({
    problems: ['The sender of the line is not connected, or the chain here lacks its cell.'],
    steps: senders.map(({ key: peerId, cell, addresses, checkpoint }): Step => {
      const limit = cell === facts.self.cell ? '' : ' Until the operators have voted, the node can only fetch epochs.'
      return {
        kind: 'trust',
        peerId,
        cell,
        addresses,
        ...(checkpoint && { checkpoint }),
        text: `Admit ${peerId} as a full node of the cell ${cell}, and dial it.${limit}`,
      }
    }),
    losses: [CAUTION],
  })
}

function requireAcceptable(
  { chain, connected, awaitingVote, self }: RunningFacts,
  { displace }: Request,
  terms: Terms,
): void {
  const { cell, contact, members = [], generation } = terms
  const operator = allOperators(chain).find((one) => one.cell === cell)
  const isOpen = generation === undefined || generation > (operator?.generation ?? 0)
  const keys = [...(contact ? [contact.key] : []), ...(isOpen ? members : [])]
  const revoked = chain.revoked.find((one) => one.cell === cell && keys.includes(one.peerId))
  if (revoked !== undefined) throw revokedKey(revoked.peerId)
  if (operator === undefined && terms.only === undefined)
    throw refusal(`the line is from ${cell}, which is not an operator`, `${kairos('validators')} lists the operators`)
  // A sender that is admitted without its line needs no further flags.
  const restsOnLine = members.some((key) => !connected.includes(key) || awaitingVote.includes(key))
  if (!restsOnLine || !isOpen || cell === self.cell) return
  const answering =
    operator?.members.filter(({ peerId, isConnected }) => isConnected && !members.includes(peerId)) ?? []
  const unnamed = answering.filter(({ name, peerId }) => !displace.includes(name) && !displace.includes(peerId))
  const flags = ['--displace', ...answering.map(({ peerId }) => peerId)]
  if (unnamed.length > 0)
    throw refusal(
      `the line would displace signers of the cell ${cell} that still answer: ${namesIn(unnamed)}`,
      phrase(
        `ask their operator; if they are to go, add ${flags.join(' ')}`,
        recoverWith(['--accept', 'LINE', ...flags], { if: 'chosen' }),
      ),
    )
}

export function revokedKey(peerId: string): Error {
  return refusal(
    `the key ${peerId} is revoked, and a recovery line cannot undo that`,
    phrase('its operator must run `recover --new-key` on that node, and send you the new line', {
      ...NEW_KEY,
      ...onNodes(peerId),
    }),
  )
}

/** Follows up on an accepted line whose sender is to bring this node up to date. */
export function introductionPlan(facts: RunningFacts, request: Request): Plan | undefined {
  const { chain, connected, self, sendersAhead = [] } = facts
  const senders = listSenders(facts, {
    ...request,
    accept: request.accept.filter((terms) => !asksForVote(facts, terms)),
  })
  const absent = senders.find(({ key }) => !connected.includes(key))
  const problem = `This node admits ${absent?.key} now, but is not connected to it.`
  // A sender that refuses this node runs, and `withRefusals` says what it needs.
  if (absent !== undefined && facts.refusals.some(({ peerId, side }) => peerId === absent.key && side === 'remote'))
    return planOf({ problems: [problem], outlook: 'wait' })
  if (absent !== undefined)
    return stuck(
      problem,
      suggest`Start that node. If it has another address by now, use ${connectTo(onNodes(absent.key))}. If it is gone for good, ${recoverWith(['--cancel'], { if: 'chosen' })} forgets the accepted lines.`,
      'wait',
    )
  if (facts.forgottenOperator && !request.isFollowUp && namesNobody({ ...request, accept: [] }))
    return planOf({
      problems: [
        `This node has continued the chain alone, because it did not know of the operator ${facts.forgottenOperator}.`,
      ],
      steps: [
        {
          kind: 'set-aside',
          store: 'mesh',
          text: 'Set the epochs and the votes of this node aside, and fetch those of the mesh.',
        },
      ],
      losses: ['The epochs that this cell has made alone. If that cell was never an operator, use --cancel instead.'],
      advice: [
        'If this cell has other voters, have the same line accepted on each of them.',
        suggest`Run ${RECOVER} again when this node runs, which prints the line for the other operators.`,
      ],
    })
  // The sender may have continued the chain alone, and a signer that followed it would lose its seat without a vote.
  // The other nodes of its cell get their epochs from that signer.
  const signers = chain.operators.find((one) => one.cell === self.cell)?.members ?? []
  const hasSeat = chain.operators.length > 1 && signers.some(({ isConnected }) => isConnected)
  const mayLead = ({ cell }: { cell: string }): boolean =>
    cell !== self.cell && (!hasSeat || (mayHaveJoinedSince(chain, cell) && chain.problem?.code !== 'E_CHAIN_RECOVERED'))
  // A sender that only claims epochs must not hold up a revocation.
  const earlier = namesNobody({ ...request, accept: [], without: [] }) ? sendersAhead : []
  const { cell, checkpoint } = [...senders, ...earlier].find(mayLead) ?? {}
  if (checkpoint === undefined || Number.parseInt(checkpoint) <= chain.height) return undefined
  return planOf({
    problems: [`The cell ${cell} has later epochs than this node.`],
    steps: [{ kind: 'follow', checkpoint, text: `Catch up from the checkpoint ${checkpoint}.` }],
    losses: [`Only the line of ${cell} vouches for that checkpoint.`, CAUTION],
  })
}

type KnownOperator = Pick<ChainFacts['operators'][number], 'cell' | 'isPresent' | 'isOutOfReach'>

/** Whether this cell may have gone back to before that operator joined, and no operator that it knows can prove that. */
export function mayHaveJoinedSince(
  { operators, unaccepted }: { operators: KnownOperator[]; unaccepted: Change | null },
  cell: string,
): boolean {
  if (unaccepted?.type !== 'cell-generation') return false
  return operators.every(
    (one) => one.cell !== cell && (one.cell === unaccepted.cell || !one.isPresent || one.isOutOfReach),
  )
}

/** Any other node takes from a line only who its sender is. */
export function asksForVote({ cell, self }: RunningFacts, { only, contact, ...terms }: Terms): boolean {
  if (contact === undefined || only !== undefined) return only === undefined
  if (cell === null || terms.cell !== self.cell) return cell !== null
  return (
    cell.leader !== null &&
    (terms.generation ?? cell.generation) === cell.generation &&
    !isAmong(cell.rivals, { peerId: contact.key })
  )
}

/** A node that refuses, or is refused, runs. So neither it nor its operator is lost. */
export function requireSilent({ refusals }: RunningFacts, { lost, without, isFollowUp }: Request): void {
  const alive = refusals.find((one) => one.isKnown && (isAmong(lost, one) || without.includes(one.cell)))
  if (alive !== undefined && !isFollowUp)
    throw refusal(
      `${alive.name} runs, so it is not lost: ${describeRefusal(alive)}`,
      suggest`run ${RECOVER} without --lost; if that node is in the wrong hands, name it with --stolen`,
    )
}

function withConfirmation(plan: Plan, restored: RunningFacts['refusals'][number]): Plan {
  const [list, confirm] = ['share ls', 'share confirm'].map((verb) => command(verb, [], onNodes(restored.name)))
  const advice = suggest`To join the history of ${restored.name}, check ${list!} there, run ${confirm!}, and then this command again.`
  const problems = [...plan.problems, sentence(describeRefusal(restored))]
  return planOf({ problems, advice: [advice, ...plan.advice], outlook: 'stuck' })
}

/** @returns undefined unless the plan is to join a history that holds this node back, which would fail */
export function awaitConfirmation({ steps, problems }: Plan, { refusals }: RunningFacts): Plan | undefined {
  const members = steps.flatMap((step) => (step.kind === 'rejoin' ? (step.target?.members ?? []) : []))
  const restored = refusals.find(({ code, peerId }) => code === 'E_MEMBER_UNCONFIRMED' && members.includes(peerId))
  return restored && withConfirmation(planOf({ problems }), restored)
}

const isListedAsRevoked = ({ chain, self }: RunningFacts): boolean =>
  chain.revoked.some((one) => one.peerId === self.peerId && one.cell === self.cell)

export function withRefusals(plan: Plan, facts: RunningFacts, request: Request): Plan {
  const { self, cell, refusals } = facts
  if (plan.steps.length > 0) return plan
  const remote = refusals.filter(({ side }) => side === 'remote')
  const restored = remote.find(({ code }) => code === 'E_MEMBER_UNCONFIRMED')
  if (restored !== undefined)
    return withConfirmation(facts.connected.includes(restored.peerId) ? plan : planOf({}), restored)
  const local = refusals.filter((one) => one.side === 'local' && !one.isRevoked && one.code !== 'E_MEMBER_LEFT')
  const advice: Advice[] = [
    ...plan.advice,
    ...local
      .slice(-3)
      .map(
        (one) =>
          suggest`${sentence(describeRefusal(one))} If that node is genuine, ${fetchLine('there', onNodes(one.peerId), 'genuine')}.`,
      ),
  ]
  const isListed = isListedAsRevoked(facts)
  if (remote.length === 0 && !isListed) {
    // Distrust can be mutual, so a sender that has not connected gets a line in return.
    const isUnanswered = listSenders(facts, request).some(({ key }) => !facts.connected.includes(key))
    return { ...plan, advice, introduction: isUnanswered ? introduce(facts) : plan.introduction }
  }
  const refused = remote.slice(0, 3).map((one) => sentence(describeRefusal(one)))
  const problems = [...plan.problems, ...refused]
  const isRevoked = isListed || remote.some((one) => one.isRevoked)
  if (cell === null) return { ...plan, problems, advice: [...advice, adviseOnTicket(isRevoked)], outlook: 'stuck' }
  if (cell.expelled !== null && cell.leader === null) return { ...plan, advice }
  const mistaken = remote.filter((one) => one.cell === self.cell && isAmong(cell.members, one))
  const removal =
    mistaken.length > 0 && cell.leader !== null
      ? mistaken.map(
          ({ name }) =>
            suggest`If you do not need ${name} any more, run ${command('member rm', [name], { if: 'lost' })} instead.`,
        )
      : []
  if (isRevoked)
    return planOf({
      problems: [isListed ? 'The key of this node is revoked, which is final.' : HEARSAY, ...refused],
      advice: [
        ...(isListed
          ? []
          : ['Check that with its operator first. If that node is stolen, its cell names it with --stolen.']),
        suggest`If the other machines of the cell are lost, or this node has work that they lack, ${TAKE_NEW_KEY}. Otherwise ${phrase('join with a new ticket in an empty directory', JOIN_ANEW)}.`,
        ...removal,
      ],
      outlook: 'stuck',
    })
  const carry = suggest`${sendLine(`Have the line of ${kairos('recover --line')} accepted on ${namesIn(remote)}`, onNodes(...listNames(remote)))}. If that node answers that the key is revoked, ${TAKE_NEW_KEY.text}.`
  const outlook = plan.outlook === 'wait' && facts.uptimeMs < UNTIL_CONNECTED_MS ? 'wait' : 'stuck'
  return {
    ...plan,
    problems,
    advice: [...advice, carry, ...removal],
    introduction: plan.line === null ? introduce(facts) : null,
    outlook,
  }
}

function adviseOnTicket(isRevoked: boolean): Advice {
  return isRevoked
    ? suggest`Stop this node. Its key is revoked, so run ${JOIN_ANEW} with a new ticket in an empty directory.`
    : suggest`Stop this node, and run ${JOIN_AGAIN} with a new ticket. If its key is revoked, ${phrase('use an empty directory', JOIN_ANEW)}.`
}

/** Two histories have revoked each other. No line revives a key, so both sides need a new one before a person can choose. */
export function estrangedPlan(facts: RunningFacts, request: Request): Plan | undefined {
  const { cell } = facts
  const other = cell?.estranged?.find(({ name, peerId }) => [undefined, name, peerId].includes(request.keep))
  // The word of a revoked node must not hold up any other recovery.
  if (other === undefined || request.isFollowUp || !namesNobody({ ...request, keep: undefined })) return undefined
  if (cell!.leader === null || facts.chain.problem !== null) return undefined
  const newKey = recoverWith(['--new-key'], { if: 'genuine' })
  const first = other.hasRevokedThis ? suggest`Run ${newKey} here. ` : ''
  return stuck(
    `The cell is split. ${sentence(describeEstranged(other))}`,
    suggest`A revoked key never returns, so both nodes need a new one. ${first}${adviseOnReunion(other, !other.hasRevokedThis)} If ${other.name} is in the wrong hands, do nothing, because it cannot connect.`,
  )
}

/** @param isNext - whether this node has its new key, so that the first of these steps is the next action */
function adviseOnReunion({ name, hasNewKey }: Estranged, isNext: boolean): Suggestion {
  const there = onNodes(name)
  const newKey = recoverWith(['--new-key'], { ...there, if: 'genuine' })
  const accept = recoverWith(['--accept', 'LINE'], { ...there, from: recoverWith(['--line']), if: 'genuine' })
  const renew = hasNewKey ? '' : suggest`Run ${newKey} on ${name}. `
  const { text, actions } =
    suggest`${renew}With both new keys, run ${accept} on the node whose history you keep, with the line that the other node has printed. On the other node, then accept the first one’s line with --keep and the first one’s name added, and import the export that it makes.`
  return { text, actions: isNext ? actions.slice(0, 1) : [] }
}

/** Carries out `--new-key`. @param running - undefined for a node that does not start */
export function newKeyPlan(cell: StoredCell | null, running?: RunningFacts): Plan {
  if (cell === null || cell.appliedIndex === 0)
    throw refusal(
      'only a full node with the state of its cell can take a new key',
      'join with a new ticket in an empty directory',
    )
  if (running?.hasFormerKey === true)
    throw refusal(
      'some folders still have the former key of this node',
      suggest`run ${RECOVER} to finish that, or ${recoverWith(['--cancel'], { if: 'content-lost' })}`,
    )
  const { leader, generation } = running?.cell ?? {}
  const estranged = running?.cell?.estranged?.find(({ hasRevokedThis }) => hasRevokedThis)
  const isFirst = generation === 0 && !isListedAsRevoked(running!)
  const isInUse = leader && estranged === undefined && (leader.peerId !== running!.self.peerId || isFirst)
  if (isInUse && !running!.refusals.some(({ side, code }) => side === 'remote' && code === 'E_CERT_REVOKED'))
    return stuck(
      'The cell works, and no member refuses this node as revoked.',
      `To move to another key, use ${kairos('member replace NAME')}.`,
      'wait',
    )
  const others = cell.members.filter(({ seat, isSelf }) => seat !== 'none' && !isSelf)
  return planOf({
    problems: [isInUse ? HEARSAY : 'This node needs another key.'],
    steps: [
      {
        kind: 'new-key',
        text: 'Make a new key, and revoke the old one. Start a new generation of the cell, with this node as its only voter.',
      },
    ],
    losses: [
      `Every change that the cell made without this node after ${cell.changed}.`,
      ...(others.length > 0
        ? [`The places of ${namesIn(others)} in the cell, and their later work unless they export it.`]
        : []),
      'This node’s part in folders that it does not own or that other cells keep.',
      VOID,
    ],
    advice: [
      CONFIRM_ACCESS,
      ...(estranged ? [adviseOnReunion(estranged, true)] : []),
      sendLine(
        `Every other node of this cell must accept the line of ${kairos('recover --line')}. Then make a new backup.`,
        { on: 'members' },
      ),
    ],
  })
}

/** Carries out `--cancel`. */
export function cancelPlan({ chain: { underWay, operators }, carried, hasFormerKey }: RunningFacts): Plan {
  if (underWay?.hasSigned === true)
    throw refusal('this cell has signed the recovery of the chain, so it can only be finished', suggest`run ${RECOVER}`)
  const forget: Step = {
    kind: 'forget',
    text: 'Forget the accepted lines, and the former key of this node if it has one.',
  }
  const steps = [
    ...(underWay !== null && operators.length > 1 ? [WITHDRAW] : []),
    ...(carried.length > 0 || hasFormerKey ? [forget] : []),
  ]
  const losses = hasFormerKey
    ? ['The folders that only the former key opens, unless you have their recovery keys.']
    : []
  return planOf(steps.length === 0 ? {} : { problems: ['A recovery is not finished.'], steps, losses })
}
