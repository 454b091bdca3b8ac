import { setTimeout as delay } from 'node:timers/promises'
import { pulseMs } from '../../../../consensus/chain/pace.ts'
import { hasRestarted, LEASE_LABEL, LEASE_MS, leaseOf, leaseText, type Lease } from './lease.ts'
import type { Member, Source } from './source.ts'
import { hasVeto } from './stop-checks.ts'
import { statusOf, type SurveyedNode, type Survey } from './survey.ts'
import { endExpiredTurns, inTurn } from './turn.ts'
import type { Missing } from './types.ts'

/** A change of validators takes about four epochs. */
const HAND_OVER_EPOCHS = 8
const MIN_HAND_OVER_MS = 20_000
const LOOK_MS = 200

type Holder = Member & { lease: Lease }

function holdersAmong(members: readonly Member[]): Holder[] {
  return members.flatMap((member) => {
    const lease = leaseOf(member.labels[LEASE_LABEL])
    return lease === undefined ? [] : [{ ...member, lease }]
  })
}

/** @returns the members whose lease lasts, and those whose lease has expired or has served its purpose */
export async function readLeases(source: Source, members: readonly Member[]) {
  const held: Holder[] = []
  const over: (Holder & { isRunning: boolean })[] = []
  for (const holder of holdersAmong(members)) {
    const status = await statusOf(source, holder.peerId)
    const isBack = status?.ready === true && hasRestarted(holder.lease, status.startedAt)
    if (isBack || holder.lease.untilMs <= source.now()) over.push({ ...holder, isRunning: status !== undefined })
    else held.push(holder)
  }
  return { held, over }
}

/** A member that is still away stays off the chain, so that the chain does not wait for it. */
export async function endLease(source: Source, peerId: string, isRunning: boolean): Promise<void> {
  if (isRunning) await source.unlist(peerId, 0)
  await source.label(peerId, LEASE_LABEL, null)
}

export async function endFinishedLeases(source: Source, members: readonly Member[]): Promise<Holder[]> {
  const { held, over } = await readLeases(source, members)
  await endExpiredTurns(source, members)
  for (const { peerId, labels, isRunning } of over) {
    const current = await endLeaseIf(source, peerId, labels[LEASE_LABEL]!, isRunning)
    if (current !== undefined) held.push(current)
  }
  return held
}

/** Ends a lease unless another caller has written a new one since. @returns the holder of that new lease */
async function endLeaseIf(source: Source, peerId: string, text: string, isRunning: boolean) {
  return inTurn(source, peerId, async (members) => {
    const current = holdersAmong(members).find((holder) => holder.peerId === peerId)
    if (current?.labels[LEASE_LABEL] !== text) return current
    await endLease(source, peerId, isRunning)
    return undefined
  })
}

export function leaseObstacles(holders: readonly Holder[], node: SurveyedNode): Missing[] {
  return holders
    .filter(({ peerId }) => peerId !== node.peerId)
    .map(({ name, lease }) => ({
      check: 'lease',
      message: `${name} has the lease to stop until it is back, or until ${new Date(lease.untilMs).toISOString()}`,
    }))
}

export interface AcquiredLease {
  untilMs: number
  /** The value of the label. */
  text: string
  /** Gives the lease back, unless another caller may be about to stop the node under it. */
  withdraw(): Promise<unknown>
}

/** @returns the lease, or the reasons why the node does not get it */
export async function takeLease(source: Source, node: SurveyedNode): Promise<AcquiredLease | Missing[]> {
  const { peerId } = node
  const taken = await inTurn(source, peerId, async (members) => {
    const holders = holdersAmong(members)
    const obstacles = leaseObstacles(holders, node)
    if (obstacles.length > 0) return obstacles
    const [now, earlier] = [source.now(), holders[0]?.lease]
    // The text must differ from the earlier lease's, so that the caller who wrote that one no longer withdraws it.
    const untilMs = Math.max(now + LEASE_MS, (earlier?.untilMs ?? 0) + 1)
    // The earlier lease may know of a restart since this caller's survey. Without it, the new lease would count as finished.
    const knownStart = earlier === undefined ? 0 : earlier.untilMs - LEASE_MS - earlier.uptimeMs
    const startedAt = Math.max(node.status?.startedAt ?? now, knownStart)
    const text = leaseText({ untilMs, uptimeMs: Math.max(0, now - startedAt) })
    await source.label(peerId, LEASE_LABEL, text)
    // A stalled caller may outlast its turn. Each writes and then reads, so at least one of two callers sees the other.
    const missing = leaseObstacles(holdersAmong(await source.members()), node)
    if (missing.length > 0 && earlier === undefined) await source.label(peerId, LEASE_LABEL, null)
    const withdraw = async () => earlier ?? endLeaseIf(source, peerId, text, true)
    return missing.length > 0 ? missing : { untilMs, text, withdraw }
  })
  return taken ?? [{ check: 'lease', message: 'another caller is taking or ending a lease; ask again' }]
}

/** `kairos stable release` may have removed the lease while the caller was still checking. */
export function checkLease({ members, cellProblem }: Survey, node: SurveyedNode): Missing[] {
  if (cellProblem !== undefined || holdersAmong(members).some(({ peerId }) => peerId === node.peerId)) return []
  return [{ check: 'lease', message: `the lease of ${node.name} was ended during the checks; ask again` }]
}

/** Whether the label is still the caller's, and nobody would remove it as finished. */
export function isStillOwn(
  { members }: Survey,
  node: SurveyedNode,
  { text, untilMs }: AcquiredLease,
  now: number,
): boolean {
  if (node.status !== undefined && hasRestarted(leaseOf(text)!, node.status.startedAt)) return false
  return untilMs > now && members.some(({ peerId, labels }) => peerId === node.peerId && labels[LEASE_LABEL] === text)
}

/** Moves the node's vote to the other members of its cell, and waits until the chain no longer needs it. */
export async function handOver(source: Source, { chain }: Survey, node: SurveyedNode): Promise<void> {
  const { epochMs } = chain.policy
  await source.unlist(node.peerId, chain.height + Math.ceil(LEASE_MS / epochMs) + HAND_OVER_EPOCHS)
  const deadline =
    performance.now() + Math.min(LEASE_MS / 4, Math.max(MIN_HAND_OVER_MS, HAND_OVER_EPOCHS * pulseMs(chain.policy)))
  let view = await source.validators()
  // An attestation from before the hand-over may still list the node, and must reach the chain first.
  const attested = view.pending?.attested ?? 0
  const isNeeded = (): boolean => (view.pending?.landed ?? attested) < attested || hasVeto({ chain: view }, node.peerId)
  while (isNeeded() && performance.now() < deadline) {
    await delay(LOOK_MS, undefined, { signal: source.signal })
    view = await source.validators()
  }
  // The node may be the only one that has the last epochs that it has decided, and its heirs cannot go on without them.
  const heirs = view.operators.flatMap(({ cell, members }) => (cell === node.cell ? members : []))
  const isBehind = async (peerId: string): Promise<boolean> =>
    ((await statusOf(source, peerId))?.chain.height ?? Infinity) < view.height
  for (const { peerId } of heirs.filter(({ power }) => power > 0))
    while ((await isBehind(peerId)) && performance.now() < deadline)
      await delay(LOOK_MS, undefined, { signal: source.signal })
}
