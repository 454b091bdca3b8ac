import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { peerIdNamed } from '../../../mesh/membership/index.ts'
import { LEASE_LABEL, leaseOf } from './lease.ts'
import {
  checkLease,
  endFinishedLeases,
  endLease,
  handOver,
  isStillOwn,
  leaseObstacles,
  readLeases,
  takeLease,
} from './leases.ts'
import type { Source } from './source.ts'
import { canHandOver, checkCell, checkChain, checkPins, hasVeto } from './stop-checks.ts'
import { statusOf, survey, type SurveyedNode, type Survey } from './survey.ts'
import type { Missing, Stability, StopQuestion, StopVerdict } from './types.ts'

type Verdict = (obstacles: Missing[], notes: string[]) => StopVerdict

/** Decides whether cell, chain and pins survive the stop of a node. If they do, the node gets the cell's lease. */
export async function askToStop(source: Source, question: StopQuestion): Promise<StopVerdict> {
  const found = await survey(source)
  const { role, cell, ...without } = await findNode(source, found, question.peer)
  const node = found.nodes.find(({ peerId }) => peerId === without.peerId)
  const verdict: Verdict = (obstacles, notes) => verdictOf(without, question, obstacles, notes)
  if (role === 'full' && cell === found.ownCell && found.cellProblem !== undefined)
    return verdict([{ check: 'cell', message: found.cellProblem }], [])
  // The chain does not list every member of a cell, and only a member can check the cell's pins and take its lease.
  if (role === 'full' && cell !== found.ownCell && (node === undefined || cell === source.self.cell))
    return verdict([{ check: 'cell', message: `only a full node of cell ${cell} can judge this; ask there` }], [])
  if (node === undefined) return verdict([], [`${without.name} neither votes nor holds copies for a cell`])
  if (node.cell !== found.ownCell) {
    const note = `this is only advice: ask a full node of cell ${node.cell} to check its pins and take its lease`
    return verdict([...checkCell(found, node), ...checkChain(found, node)], [note])
  }
  if (node.sleeps) return verdict(await checkPins(source, found, node), [`${node.name} sleeps, so it needs no lease`])
  return askInOwnCell(source, found, node, question.dryRun, verdict)
}

async function askInOwnCell(source: Source, found: Survey, node: SurveyedNode, isDryRun: boolean, verdict: Verdict) {
  const holders = isDryRun
    ? (await readLeases(source, found.members)).held
    : await endFinishedLeases(source, found.members)
  const willHandOver = canHandOver(found, node) && needsHandOver(found, node)
  const obstacles: Missing[] = [
    ...leaseObstacles(holders, node),
    ...checkCell(found, node),
    ...checkChain(found, node).filter(({ isPause }) => !(willHandOver && isPause)),
    ...(await checkPins(source, found, node)),
  ]
  const answer = verdict(obstacles, [])
  if (!answer.isStable || isDryRun) return answer

  const taken = await takeLease(source, node)
  if (Array.isArray(taken)) return verdict(taken, [])
  let last: StopVerdict | undefined
  try {
    if (willHandOver) await handOver(source, found, node)
    // The first survey may be minutes old by now, and a member may have failed since.
    const later = await survey(source)
    const isHandedOver = willHandOver && !hasVeto(later, node.peerId)
    const notes = isHandedOver ? [`other members vote on epochs until ${node.name} is back`] : []
    const pins = obstacles.filter(({ check }) => check === 'pins')
    const isSame = !willHandOver && answering(later) === answering(found)
    const pinsNow = isSame || later.cellProblem !== undefined ? pins : await checkPins(source, later, node)
    last = verdict(
      [...checkLease(later, node), ...checkCell(later, node), ...checkChain(later, node), ...pinsNow],
      notes,
    )
    if (!last.isStable) return last
    // A lease that another caller wrote may still be withdrawn by that caller, and a finished one protects nothing.
    const current = later.nodes.find(({ peerId }) => peerId === node.peerId) ?? node
    const kept = isStillOwn(later, current, taken, source.now()) ? taken : await takeLease(source, current)
    last = Array.isArray(kept) ? verdict(kept, []) : { ...last, leaseUntil: new Date(kept.untilMs).toISOString() }
    return last
  } finally {
    if (last?.isStable !== true) await taken.withdraw()
  }
}

function answering({ nodes }: Survey): string {
  return nodes.flatMap(({ peerId, status }) => (status === undefined ? [] : [peerId])).join()
}

/** A member that is off the chain may be about to return to it, so it must be kept off for the whole lease. */
function needsHandOver(found: Survey, { peerId }: SurveyedNode): boolean {
  const isListed = found.chain.operators.some(({ members }) => members.some((member) => member.peerId === peerId))
  return !isListed || hasVeto(found, peerId)
}

function verdictOf(
  without: StopVerdict['without'],
  { allowPause }: StopQuestion,
  obstacles: Missing[],
  notes: string[],
): StopVerdict {
  const accepted = obstacles.filter(({ isPause }) => allowPause && isPause)
  const missing = obstacles
    .filter((obstacle) => !accepted.includes(obstacle))
    .map((one) => (one.isPause ? { ...one, message: `${one.message} (--allow-pause accepts this)` } : one))
  const told = [...accepted.map(({ message }) => message), ...notes]
  return { isStable: missing.length === 0, without, missing, notes: told, leaseUntil: null }
}

async function findNode(source: Source, { nodes }: Pick<Survey, 'nodes'>, text: string) {
  const full = nodes.map((node) => ({ ...node, role: 'full' }))
  const own = full.filter(({ cell }) => cell === source.self.cell)
  // Operators choose their names independently, so a name means a member of the own cell first.
  for (const known of [own, [source.self, ...full, ...(await source.peers())]]) {
    const peerId = peerIdNamed(known, text)
    const found = known.find((one) => one.peerId === peerId)
    if (found !== undefined)
      return { peerId: found.peerId, name: found.name || found.peerId, role: found.role, cell: found.cell }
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
  return new CodedError('E_MEMBER_UNKNOWN', `no known node is named ${text}`, {
    hint: `${kairos('members')} lists the cell, ${kairos('peers')} all others`,
  })
}
