import { CodedError } from '../../protocols/shared/errors.ts'
import { peerIdNamed } from '../membership/index.ts'
import { LEASE_LABEL, leaseOf } from './lease.ts'
import { endFinishedLeases, endLease, handOver, leaseObstacles, readLeases, takeLease } from './leases.ts'
import type { Source } from './source.ts'
import { canHandOver, checkCell, checkChain, checkPins, hasVeto, type Obstacle } from './stop-checks.ts'
import { statusOf, survey, type Seen, type Survey } from './survey.ts'
import type { Stability, StopQuestion, StopVerdict } from './types.ts'

const PAUSE_ADVICE = '--allow-pause accepts this'

/** Decides whether cell, chain and pins survive the stop of a node. If they do, the node gets the cell's lease. */
export async function askToStop(source: Source, question: StopQuestion): Promise<StopVerdict> {
  const found = await survey(source)
  const without = await findNode(source, found, question.peer)
  const node = found.nodes.find(({ peerId }) => peerId === without.peerId)
  const verdict = (obstacles: Obstacle[], notes: string[]) => verdictOf(without, question, obstacles, notes)
  if (node === undefined) return verdict([], [`${without.name} neither votes nor holds copies for a cell`])
  if (node.cell !== found.ownCell) {
    const note = `this is only advice: ask a full node of cell ${node.cell} to check its pins and take its lease`
    return verdict([...checkCell(found, node), ...checkChain(found, node)], [note])
  }
  if (found.cellProblem !== undefined) return verdict(checkCell(found, node), [])

  const holders = question.dryRun
    ? (await readLeases(source, found.members)).held
    : await endFinishedLeases(source, found.members)
  const mayHandOver = canHandOver(found, node)
  const willHandOver = mayHandOver && source.unlist !== undefined && needsHandOver(found, node)
  const obstacles: Obstacle[] = [
    ...leaseObstacles(holders, node),
    ...checkCell(found, node),
    ...checkChain(found, node).filter(({ isPause }) => !(willHandOver && isPause)),
    ...(await checkPins(source, found, node)),
  ]
  const needsUpgraded = mayHandOver && source.unlist === undefined && hasVeto(found, node.peerId)
  const answer = verdict(obstacles, needsUpgraded ? ['an upgraded member can hand the vote over; ask there'] : [])
  if (!answer.isStable || question.dryRun) return answer

  const { untilMs, missing } = await takeLease(source, node)
  if (missing.length > 0) return verdict(missing, [])
  const leaseUntil = new Date(untilMs).toISOString()
  if (!willHandOver) return { ...answer, leaseUntil }
  let after: StopVerdict | undefined
  try {
    await handOver(source, found, node)
    const later = await survey(source)
    const notes = hasVeto(later, node.peerId) ? [] : [`other members vote on epochs until ${node.name} is back`]
    const pins = obstacles.filter(({ check }) => check === 'pins')
    after = verdict([...checkCell(later, node), ...checkChain(later, node), ...pins], notes)
    return after.isStable ? { ...after, leaseUntil } : after
  } finally {
    if (after?.isStable !== true) await endLease(source, node.peerId, true)
  }
}

/** A member that is off the chain may be about to return to it, so it must be kept off for the whole lease. */
function needsHandOver(found: Survey, { peerId }: Seen): boolean {
  const isListed = found.chain.operators.some(({ members }) => members.some((member) => member.peerId === peerId))
  return !isListed || hasVeto(found, peerId)
}

function verdictOf(
  without: StopVerdict['without'],
  { allowPause }: StopQuestion,
  obstacles: Obstacle[],
  notes: string[],
): StopVerdict {
  const accepted = obstacles.filter(({ isPause }) => allowPause && isPause)
  const missing = obstacles
    .filter((obstacle) => !accepted.includes(obstacle))
    .map(({ check, message, isPause }) => ({ check, message: isPause ? `${message} (${PAUSE_ADVICE})` : message }))
  const told = [...accepted.map(({ message }) => message), ...notes]
  return { isStable: missing.length === 0, without, missing, notes: told, leaseUntil: null }
}

async function findNode(source: Source, { nodes }: Pick<Survey, 'nodes'>, text: string) {
  const own = nodes.filter(({ cell }) => cell === source.self.cell)
  // Operators choose their names independently, so a name means a member of the own cell first.
  for (const known of [own, [source.self, ...nodes, ...(await source.peers())]]) {
    const peerId = peerIdNamed(known, text)
    const found = known.find((one) => one.peerId === peerId)
    if (found !== undefined) return { peerId: found.peerId, name: found.name || found.peerId }
  }
  throw unknownNode(text)
}

export async function releaseLease(source: Source, peer: string): ReturnType<Stability['release']> {
  const members = await source.members()
  const meant = peerIdNamed(members, peer)
  const member = members.find(({ peerId }) => peerId === meant)
  if (member === undefined) throw unknownNode(peer)
  const { peerId, name, labels } = member
  const hadLease = leaseOf(labels[LEASE_LABEL]) !== undefined
  if (hadLease) await endLease(source, peerId, (await statusOf(source, peerId)) !== undefined)
  return { peerId, name, hadLease }
}

function unknownNode(text: string): CodedError {
  return new CodedError('E_MEMBER_UNKNOWN', `no node that is known here is named ${text}`, {
    hint: '`kairos members` lists the cell, `kairos peers` all others',
  })
}
