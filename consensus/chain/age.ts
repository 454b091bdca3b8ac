import type { Policy } from './types.ts'

/** An epoch takes its time from the votes on the previous one, so the newest one of a quiet chain can lag by two idle periods. */
const OVERDUE_EPOCHS = 3

/** Whether the newest epoch of a healthy chain is never this old. */
export function isOverdue(ageMs: number, { idleEpochMs }: Pick<Policy, 'idleEpochMs'>): boolean {
  return ageMs > OVERDUE_EPOCHS * idleEpochMs
}

/** Whether the trusting period is over for the validators and members of an epoch of this age. */
export function isBeyondTrust(ageMs: number, policy: Pick<Policy, 'idleEpochMs' | 'trustingMs'>): boolean {
  return ageMs > policy.trustingMs && isOverdue(ageMs, policy)
}
