import { labelsOf, type Tree } from '../../../../consensus/cell-state/index.ts'

/**
 * The lease is a label of the member. Its value is `END/UPTIME`: when it ends, and how many seconds the member had run when it was taken.
 */
export const LEASE_LABEL = 'stopping'
export const LEASE_MS = 600_000

export interface Lease {
  untilMs: number
  uptimeMs: number
}

export function leaseText({ untilMs, uptimeMs }: Lease): string {
  return `${new Date(untilMs).toISOString()}/${(uptimeMs / 1000).toFixed(1)}s`
}

/** @returns undefined for a label that somebody set for another purpose */
export function leaseOf(label: string | undefined): Lease | undefined {
  const [, end = '', uptime] = /^(\d{4}-[\d:.T-]+Z)\/(\d+\.\d)s$/.exec(label ?? '') ?? []
  const untilMs = Date.parse(end)
  return Number.isNaN(untilMs) ? undefined : { untilMs, uptimeMs: Number(uptime) * 1000 }
}

export function hasStopLease(tree: Tree, peerId: string, now: number): boolean {
  const lease = leaseOf(labelsOf(tree, peerId).find(({ key }) => key === LEASE_LABEL)?.value)
  return lease !== undefined && lease.untilMs > now
}

/** Compares with the middle between the holder's last start and the lease, which leaves room for unequal clocks. */
export function hasRestarted({ untilMs, uptimeMs }: Lease, startedAt: number): boolean {
  return startedAt > untilMs - LEASE_MS - uptimeMs / 2
}
