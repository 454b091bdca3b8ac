import { equalBytes } from '../light/bytes.ts'
import type { Operator, Policy } from './types.ts'

// The arithmetic `sites` (adr/0003-an-agreed-value-that-hears-every-site.md). All nodes must compute the same bits, so
// this file uses only the operations + − · of IEEE 754, in a fixed order.

const ONE = 2 ** 30

export interface WeightedT {
  /** in parts */
  readonly weight: number
  readonly re: number
  readonly im: number
}

export function countsSites({ arithmetic }: Pick<Policy, 'arithmetic'>): boolean {
  return arithmetic === 'sites'
}

export function hasSummaries({ summaries }: Pick<Policy, 'summaries'>): boolean {
  return summaries === true
}

/** The version of the chain that has the motion `cell-members`. */
export const MEMBERS_VERSION = 4
/** The version of the chain that has the policy keys `reference` and `frequencyBandPpm`. */
export const REFERENCE_VERSION = 5
/** The version of the chain that has the policy key `events`. */
export const EVENTS_VERSION = 6
/** The version of the chain that has the policy key `clocks`. */
export const CLOCKS_VERSION = 7
/** A validator that announces this version votes for the keys above. Release 0.8.0 can follow the result. */
export const SWITCH_VERSION = 8
/** The version of the chain that has the policy key `version`. A genesis of version 4 starts with it. */
export const OWNERS_VERSION = 9

/** Whether the epoch after a state with this policy follows the rules of version 9 (docs/internals/chain.md, "The switch"). */
export function isVersion9({ version }: Pick<Policy, 'version'>): boolean {
  return version === OWNERS_VERSION
}

/** The operators that have a vote. An operator without weight has no validators, and its reports and clocks do not count. */
export function withWeight<One extends Pick<Operator, 'weight'>>(operators: readonly One[]): One[] {
  return operators.filter(({ weight }) => weight > 0)
}

/** Whether this cell has the only vote, and so needs no other operator for a motion or a recovery. */
export function decidesAlone(
  { operators }: { operators: readonly Pick<Operator, 'cell' | 'weight'>[] },
  cell: string,
): boolean {
  return withWeight(operators).every((operator) => operator.cell === cell)
}

/** Whether a policy, or a change of it, needs version 5 of the chain. */
export function namesReference(policy: Pick<Policy, 'reference' | 'frequencyBandPpm'>): boolean {
  return policy.reference !== undefined || policy.frequencyBandPpm !== undefined
}

/** The nodes that share an operator's weight. While its cell names no site that is a member, all members do. */
export function sitesOf({ members, sites = [] }: Operator): readonly Uint8Array[] {
  const named = sites.filter((site) => members.some((member) => equalBytes(member, site)))
  return named.length > 0 ? named : members
}

/**
 * The ω whose reports count: that of the policy, or else the one with the most weight, and of equals the lowest.
 * Reports of version 1 have no ω, and count as a rhythm of their own.
 */
export function rhythmOf(
  { rhythm }: Pick<Policy, 'rhythm'>,
  reports: readonly { readonly weight: number; readonly omega?: number | undefined }[],
): number | undefined {
  if (typeof rhythm === 'number') return rhythm
  const weights = new Map<number | undefined, number>()
  for (const { omega, weight } of reports) weights.set(omega, (weights.get(omega) ?? 0) + weight)
  const ranked = [...weights].sort(([a = -1, weightA], [b = -1, weightB]) => weightB - weightA || a - b)
  return ranked[0]?.[0]
}

/**
 * Finds the heaviest group of phase-locked reports that lie within acos(2·I_c − 1) of one of them. Unlike a group around
 * the median, this group cannot gain weight when a report is left out.
 *
 * @param threshold - I_c in Q1.30
 */
export function agreementOf<Report extends WeightedT>(
  reports: readonly Report[],
  threshold: number,
  totalWeight: number,
): { agreeing: Report[]; agreeingWeight: number; collapsed: boolean } {
  const locked = reports.filter((report) => dot(report, report) >= threshold * ONE)
  const cosine = (2 * threshold - ONE) / ONE
  let [agreeing, agreeingWeight] = [[] as Report[], 0]
  for (const centre of locked) {
    const bound = cosine * cosine * dot(centre, centre)
    const near = locked.filter((report) => {
      const product = dot(centre, report)
      return product > 0 && product * product >= bound * dot(report, report)
    })
    const weight = near.reduce((sum, report) => sum + report.weight, 0)
    if (weight > agreeingWeight) [agreeing, agreeingWeight] = [near, weight]
    if (near.length === locked.length) break
  }
  return { agreeing, agreeingWeight, collapsed: totalWeight > 0 && 3 * agreeingWeight >= 2 * totalWeight }
}

export function dot(a: WeightedT, b: WeightedT): number {
  return a.re * b.re + a.im * b.im
}
