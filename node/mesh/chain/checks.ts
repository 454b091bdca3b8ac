import { decidesAlone } from '../../../consensus/chain/sites.ts'
import { isOverdue } from '../../../consensus/chain/age.ts'
import {
  adviceOf,
  command,
  elsewhere,
  FOLLOW_CHAIN,
  JOIN_ANEW,
  kairos,
  phrase,
  suggest,
} from '../../../protocols/shared/advice.ts'
import { someOf } from '../../base/cli/text.ts'
import type { Confidence } from './catch-up/trust.ts'
import { nameAbsent } from './documents.ts'
import { heldBack, listReleased } from './newcomers.ts'
import { explainMissingVote } from './participation-text.ts'
import { isUnrecorded, lacksSigners } from './recovery/own-cell.ts'
import type { ChainService } from './types.ts'
import {
  advice,
  asUnknown,
  bad,
  diagnosed,
  good,
  lasting,
  REPORT_BUG,
  SINCE_THE_START,
  warning,
  type Finding,
} from '../../base/host/findings.ts'
import { TOLERATED_AHEAD_MS } from '../time/index.ts'
import type { ChainSummary, ValidatorsDocument } from './schemas.ts'
import type { Parts } from '../../base/host/node-context.ts'

/** The tolerated lag in epochs. A few epochs are always in flight. */
const LARGEST_LAG = 20
/** A larger offset cannot be explained by drift, so the clock is set wrongly. */
const LARGEST_OFFSET_MS = 10_000
/** The tolerated refusals per round. Some messages arrive just after their epoch has ended. */
const MAX_REFUSED = 10
const FIRST_REFUSED = 100

/**
 * Checks the chain for known problems.
 *
 * @param now - the time that the node trusts; the finding `clock` reports a jump of the machine's clock
 */
export async function checkChain(
  parts: Pick<Parts, 'chain' | 'membership'>,
  now: number,
  isLarge = false,
): Promise<Finding[]> {
  const { chain, membership } = parts
  const summary = chain.summary()
  const who = await chain.validators().catch(() => undefined)
  const isWaiting = summary.role === 'follower' && summary.problem?.code === 'E_MESH_NO_QUORUM'
  return [
    growth(summary),
    // The first finding names the validators for which a follower waits.
    ...(who === undefined || isWaiting ? [] : [quorum(summary, who, isLarge)]),
    ...(who === undefined ? [] : [own(membership.self.peerId, who)]),
    operators(summary),
    clock(summary, chain, now),
    trust(summary, await chain.trust.confidence()),
    engine(summary),
    messages(summary),
  ]
}

function growth(summary: ChainSummary): Finding {
  const { height, behind, problem, finalizedMs } = summary
  if (problem !== null) {
    const remedy = adviceOf(problem, 'look up the code in the list of errors, and check the log')
    return diagnosed(bad('chain', `${problem.message} (${problem.code})`, remedy))
  }
  if (behind > LARGEST_LAG) {
    const remedy = `wait while the node catches up; if the gap does not shrink, check ${kairos('peers', '')} and the log`
    return bad('chain', `at epoch ${height}, ${behind} behind its peers`, remedy)
  }
  const pace = finalizedMs === null ? '' : `, final after ${Math.round(finalizedMs.p50)} ms`
  return good('chain', `at epoch ${height}${pace}${explainMissingVote(summary)}`)
}

/** Only a validator can judge the quorum, because a follower need not be connected to the validators. */
function quorum({ role }: ChainSummary, { operators, total }: ValidatorsDocument, isLarge: boolean): Finding {
  const members = operators.flatMap(({ name: owner, members: all }) =>
    all.filter(({ isValidator }) => isValidator).map((member) => ({ ...member, owner })),
  )
  const silent = members.filter(({ isSelf, isConnected }) => !isSelf && !isConnected)
  const absent = silent.reduce((sum, { power }) => sum + power, 0)
  const names = someOf(nameAbsent(silent, { operators }))
  if (silent.length === 0) return good('chain quorum', 'no validator is known to be offline')
  if (role === 'follower') {
    const message = `this node cannot know whether the chain goes on, because it is not connected to ${names}`
    // A member of a small mesh takes its time from the validators, so it is connected to one if it can be.
    if (isLarge || silent.length < members.length) return asUnknown(good('chain quorum', message))
    return asUnknown(
      warning(
        'chain quorum',
        message,
        suggest`check that the validators run, and see ${command('doctor', [], { on: 'nodes' })} there`,
      ),
    )
  }
  const message = `${names} not connected: ${Math.floor((100 * absent) / total)} % of the power`
  if (absent * 3 < total)
    return lasting(
      warning(
        'chain quorum',
        message,
        `start it, or ask its operator to; ${kairos('peers')} shows why it is not connected`,
      ),
      'Only its operator can start or remove it.',
    )
  const remedy = 'start validators: epochs need more than two thirds of the voting power. Nothing is lost meanwhile'
  return diagnosed(bad('chain quorum', `no quorum of validators: ${message}`, remedy))
}

function own(self: string, { out, revoked }: ValidatorsDocument): Finding {
  const remedy = phrase(
    'this key can no longer connect: set up a new node in another directory, and join with a new ticket',
    JOIN_ANEW,
  )
  if (out.includes(self))
    return diagnosed(bad('chain key', 'this node voted twice and was permanently removed', remedy))
  const revocation = revoked.find(({ peerId }) => peerId === self)
  if (revocation === undefined) return good('chain key', 'counts')
  return bad('chain key', `was revoked by cell ${revocation.cell} in epoch ${revocation.height}`, remedy)
}

function operators({ operators, toleratedFaults }: ChainSummary): Finding {
  const count = `${operators} operator${operators === 1 ? '' : 's'}`
  if (toleratedFaults > 0) return good('chain operators', `${count}; ${toleratedFaults} of them may be Byzantine`)
  const remedy = `four operators of equal weight tolerate one; invite one with ${kairos('invite --operator NAME')}`
  return advice('chain operators', `${count}; the mesh tolerates no Byzantine operator`, remedy)
}

/** The time of an epoch is the median of its validators' clocks. */
function clock({ time, behind, problem }: ChainSummary, { state }: ChainService, now: number): Finding {
  if (time === null) return good('chain clock', 'nothing to compare with yet')
  const age = now - Date.parse(time)
  const remedy = 'set the clock of this machine by NTP (chronyc tracking, timedatectl)'
  if (age < -TOLERATED_AHEAD_MS) return good('chain clock', 'is not compared; see the finding `clock`')
  if (age < -LARGEST_OFFSET_MS) {
    const message = `this clock is ${Math.round(-age / 1000)} s behind the last epoch: it is slow, or the validators' clocks were ahead`
    return bad('chain clock', message, `${remedy}; if it is right, check the clocks of the validators`)
  }
  const isSilent = isOverdue(age - LARGEST_OFFSET_MS, state.policy)
  // When no epoch becomes final, its age says nothing about clocks; another finding tells why.
  if (!isSilent || behind > LARGEST_LAG || problem !== null) return good('chain clock', 'agrees with the validators')
  const message = `the last epoch is ${Math.round(age / 1000)} s old by this clock: either the clock is ahead, or the chain has stalled`
  return bad('chain clock', message, `${remedy}; see ${kairos('validators', '')} for who is connected`)
}

/**
 * After the trusting period, former validators' keys may have been stolen or sold, so their signatures prove nothing.
 */
function trust({ trust }: ChainSummary, confidence: Confidence): Finding {
  if (confidence === 'confirmed') return good('chain trust', `rests on the ${trust}`)
  if (confidence === 'contradicted')
    return diagnosed(
      bad(
        'chain trust',
        'this node took epochs from another cell after a long absence, and its own cell has different ones',
        'start a full node of its cell',
      ),
    )
  return warning(
    'chain trust',
    'this node took epochs from another cell after more than the trusting period, and nobody has confirmed them',
    suggest`run ${FOLLOW_CHAIN} with the checkpoint that ${elsewhere('chain status')} prints on a node that you trust`,
  )
}

/** Checks that the members of this node's cell can sign for it on the chain. */
export function checkSigners({
  cellState,
  membership,
  chain,
}: Pick<Parts, 'cellState' | 'membership' | 'chain'>): Finding[] {
  if (cellState === undefined || !chain.isCurrent) return []
  const [{ tree }, { cell }, { state }] = [cellState, membership.self, chain]
  // A single operator recovers its chain by itself.
  if (!decidesAlone(state, cell) && lacksSigners(cell, tree, state) && !isUnrecorded(cell, tree, state)) {
    const message = `the chain still needs the signatures of members that the cell ${cell} has removed, so its summaries and attestations do not count`
    return [diagnosed(bad('chain members', message, 'the other operators must accept the new members'))]
  }
  const findName = (peerId: string): string => membership.recall(peerId)?.name ?? peerId
  const [released] = listReleased(tree, state.height)
  if (released !== undefined) {
    const message = `${findName(released)} does not sign for the cell, because a command has begun to remove its vote`
    const remedy = suggest`if that command was interrupted, repeat it, or withdraw it with ${command('member always-on', [released])}`
    return [warning('chain members', message, remedy)]
  }
  const names = heldBack(tree).map(findName)
  if (names.length === 0) return []
  const message = `these members have not caught up with the chain, and do not sign for the cell yet: ${someOf(names)}`
  return [
    warning('chain members', message, suggest`if this lasts, run ${command('doctor', [], { on: 'nodes' })} there`),
  ]
}

function engine({ counters: { traps } }: ChainSummary): Finding {
  if (traps === 0) return good('chain engine', 'has not trapped')
  return bad(
    'chain engine',
    `trapped ${traps} time${traps === 1 ? '' : 's'} and was rebuilt from its log; nothing is lost`,
    REPORT_BUG,
  )
}

function messages({ counters: { refusedMessages, evidence, rounds } }: ChainSummary): Finding {
  const contradicted = evidence === 0 ? '' : `; ${evidence} times a validator contradicted itself`
  if (refusedMessages <= FIRST_REFUSED + MAX_REFUSED * rounds && evidence === 0)
    return good('chain messages', 'no validator has violated the protocol')
  return lasting(
    warning(
      'chain messages',
      `${refusedMessages} messages of peers were refused since the start${contradicted}`,
      `kairos_mesh_messages_refused_total gives the reasons; ${kairos('epoch ls', '')} shows evidence, and ${kairos('validators', '')} shows who was removed`,
    ),
    SINCE_THE_START,
  )
}
