import { pulseMs } from './pace.ts'
import type { Policy } from './types.ts'

// An epoch has the time of the votes that name its reports. These limits decide what a node sends, signs and names. They
// are no part of a block's validity, so validators with different clocks accept the same blocks (adr/0005).

/** A report or summary gives way to others when it has not been repeated for this many of its periods. */
export const STALE_PERIODS = 3
/** A minute for the difference between two clocks, and a minute for a slow decision. */
const ALLOWANCE_MS = 120_000
/** A validator that has known a block for longer than this when it precommits has been through a halt. */
export const SLOW_DECISION_MS = 60_000
/** The time that a repetition may spend in gossip and in a busy validator. */
const DELIVERY_MS = 5000
/** The time that the validators get to decide an epoch that a site has asked for. */
const DECISION_MS = 10_000

type Pace = Pick<Policy, 'epochMs' | 'idleEpochMs'>

/** When a validator last received a report or summary, by the clock that dates its votes. */
export interface ReceiptTimes {
  heardAt: number
}

/** The greatest age of a report that counts. A steady site signs its report one idle epoch before the votes name it. */
export function maxAgeMs({ epochMs, idleEpochMs }: Pace): number {
  return Math.max(epochMs, idleEpochMs) + ALLOWANCE_MS
}

/** How long a site repeats a report that no longer describes its signal. A healthy chain has decided the epoch by then. */
export function graceMs(policy: Pace, periodMs: number): number {
  return Math.max(policy.epochMs, pulseMs(policy)) + DECISION_MS + STALE_PERIODS * periodMs
}

/** Whether a vote at this time may name what was heard. A clock that was set back proves nothing, so it counts as late. */
export function isRepeated({ heardAt }: ReceiptTimes, periodMs: number, now: number): boolean {
  return Math.abs(now - heardAt) <= (STALE_PERIODS + 1) * periodMs + DELIVERY_MS
}
