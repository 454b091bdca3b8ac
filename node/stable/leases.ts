import { setTimeout as delay } from 'node:timers/promises'
import { hasRestarted, LEASE_LABEL, LEASE_MS, leaseOf, leaseText, type Lease } from './lease.ts'
import type { Member, Source } from './source.ts'
import { hasVeto } from './stop-checks.ts'
import { statusOf, type Seen, type Survey } from './survey.ts'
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
  if (isRunning) await source.unlist?.(peerId, 0)
  await source.label(peerId, LEASE_LABEL, null)
}

export async function endFinishedLeases(source: Source, members: readonly Member[]): Promise<Holder[]> {
  const { held, over } = await readLeases(source, members)
  for (const { peerId, labels, isRunning } of over) {
    // `members` may be seconds old, and the member may have taken a new lease since.
    const current = holdersAmong(await source.members()).find((holder) => holder.peerId === peerId)
    if (current === undefined) continue
    if (current.labels[LEASE_LABEL] === labels[LEASE_LABEL]) await endLease(source, peerId, isRunning)
    else held.push(current)
  }
  return held
}

export function leaseObstacles(holders: readonly Holder[], node: Seen): Missing[] {
  return holders
    .filter(({ peerId }) => peerId !== node.peerId)
    .map(({ name, lease }) => ({
      check: 'lease',
      message: `${name} has the lease to stop until it is back, or until ${new Date(lease.untilMs).toISOString()}`,
    }))
}

/**
 * Writes the label and then reads all labels. Both steps are linearizable, so of two callers at least one sees the
 * other's label. It gets that obstacle in `missing`, and must withdraw.
 */
export async function takeLease(source: Source, node: Seen): Promise<{ untilMs: number; missing: Missing[] }> {
  const now = source.now()
  const lease = { untilMs: now + LEASE_MS, uptimeMs: Math.max(0, now - (node.status?.startedAt ?? now)) }
  await source.label(node.peerId, LEASE_LABEL, leaseText(lease))
  const missing = leaseObstacles(holdersAmong(await source.members()), node)
  return { untilMs: lease.untilMs, missing }
}

/** Moves the node's vote to the other members of its cell, and waits until the chain no longer needs it. */
export async function handOver(source: Source, { chain }: Survey, node: Seen): Promise<void> {
  const { epochMs, idleEpochMs } = chain.policy
  await source.unlist?.(node.peerId, chain.height + Math.ceil(LEASE_MS / epochMs) + HAND_OVER_EPOCHS)
  const deadline =
    performance.now() + Math.min(LEASE_MS / 4, Math.max(MIN_HAND_OVER_MS, HAND_OVER_EPOCHS * idleEpochMs))
  while (hasVeto({ chain: await source.validators() }, node.peerId) && performance.now() < deadline)
    await delay(LOOK_MS, undefined, { signal: source.signal })
}
