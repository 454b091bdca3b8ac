import { partsOf } from '../../light/powers.ts'
import { countedAmong, usedReference } from '../reference.ts'
import { dot, type WeightedT } from '../sites.ts'
import { sitesIn, type SummarisedSite, type Summary } from './summary.ts'
import type { MeshState, Reference } from '../types.ts'

// All nodes must compute the same bits, so this file uses only the operations + − · / of IEEE 754, in a fixed order.

const ONE = 2 ** 30

export interface WeightedSite extends SummarisedSite, WeightedT {
  readonly summary: Summary
  readonly cell: string
}

export interface SiteCount {
  /** Every report of an operator's cell, in the order of the summaries. */
  readonly all: readonly WeightedSite[]
  /** The reports that have the reference and the rhythm. */
  readonly counted: readonly WeightedSite[]
  readonly rhythm: number | undefined
  /** The number of parts in one unit of an operator's weight. */
  readonly parts: number
  readonly totalWeight: number
}

/**
 * Weighs the reports of summaries as the arithmetic `sites` weighs single reports. A cell's sites share its operator's
 * weight, however many they are.
 *
 * @param summaries - at most one of each cell
 */
export function countSites(
  state: Pick<MeshState, 'operators' | 'policy' | 'reference'>,
  summaries: readonly Summary[],
  reference: Reference = usedReference(state),
): SiteCount {
  const { operators, policy } = state
  const total = operators.reduce((sum, { weight }) => sum + weight, 0)
  const parts = partsOf(total)
  const all = summaries.flatMap((summary) => {
    const operator = operators.find(({ cell }) => cell === summary.cell)
    if (!operator?.weight) return []
    const weight = Math.floor((operator.weight * parts) / summary.sites)
    return sitesIn(summary).map((site) => ({
      ...site,
      summary,
      cell: summary.cell,
      weight,
      re: site.t[0],
      im: site.t[1],
    }))
  })
  return { all, ...countedAmong(all, policy, reference), parts, totalWeight: total * parts }
}

/**
 * Finds the same group as `agreementOf`, in n log n steps instead of n². The reports are sorted by direction, so the
 * group around each one is a range of that order.
 *
 * @param threshold - I_c in Q1.30
 */
export function sweptAgreement<Report extends WeightedT>(
  reports: readonly Report[],
  threshold: number,
  totalWeight: number,
): { agreeing: Report[]; agreeingWeight: number; collapsed: boolean } {
  const locked = reports.filter((report) => dot(report, report) >= threshold * ONE)
  const sorted = locked.map((report) => ({ report, angle: quarterTurns(report) })).sort((a, b) => a.angle - b.angle)
  // The circle is laid out three times, so that a range around a report of the middle copy never wraps.
  const ring = [-4, 0, 4].flatMap((turn) => sorted.map(({ report, angle }) => ({ report, angle: angle + turn })))
  const before = [0]
  for (const { report } of ring) before.push(before.at(-1)! + report.weight)
  const cosine = (2 * threshold - ONE) / ONE
  let best = { from: 0, to: 0, weight: 0 }
  for (let at = sorted.length; at < 2 * sorted.length; at++) {
    const centre = ring[at]!
    const bound = cosine * cosine * dot(centre.report, centre.report)
    const isNear = (index: number): boolean => {
      const { report, angle } = ring[index]!
      const product = dot(centre.report, report)
      return Math.abs(angle - centre.angle) < 2 && product > 0 && product * product >= bound * dot(report, report)
    }
    const from = at - reach(sorted.length, (steps) => isNear(at - steps))
    const to = at + reach(sorted.length, (steps) => isNear(at + steps)) + 1
    const weight = before[to]! - before[from]!
    if (weight > best.weight) best = { from, to, weight }
    // No group can be heavier than one that holds every report.
    if (weight === before[sorted.length]) break
  }
  const agreeing = ring.slice(best.from, best.to).map(({ report }) => report)
  return { agreeing, agreeingWeight: best.weight, collapsed: totalWeight > 0 && 3 * best.weight >= 2 * totalWeight }
}

/** A number from 0 to 4 that grows with the direction of a T other than zero. It needs no trigonometry. */
function quarterTurns({ re, im }: WeightedT): number {
  const share = re / (Math.abs(re) + Math.abs(im))
  return im >= 0 ? 1 - share : 3 + share
}

/** Finds by bisection the greatest number of steps below `limit` for which the condition still holds. */
function reach(limit: number, holds: (steps: number) => boolean): number {
  let [low, high] = [0, limit - 1]
  while (low < high) {
    const middle = (low + high + 1) >> 1
    if (holds(middle)) low = middle
    else high = middle - 1
  }
  return low
}
