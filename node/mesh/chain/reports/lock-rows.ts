import { witnessesOf } from '../../../../consensus/chain/certificate.ts'
import {
  hundredthsOf,
  isTiedClock,
  judgeClock,
  SILENT_CLOCK,
  witnessedClocks,
} from '../../../../consensus/chain/clocks.ts'
import { countedReports } from '../../../../consensus/chain/reports.ts'
import { countsSites, sitesOf } from '../../../../consensus/chain/sites.ts'
import { countSites, sweptAgreement } from '../../../../consensus/chain/summaries/summary-count.ts'
import { summariesIn } from '../../../../consensus/chain/summaries/summary.ts'
import type { AgreedClocks, EpochBlock, MeshState } from '../../../../consensus/chain/types.ts'
import { isReport, readReport } from '../../../../protocols/phase/index.ts'
import type { Naming } from '../documents.ts'
import { countedReport } from '../epochs/epoch-ports.ts'
import type { LockCount, SignedClock, SignedClocks } from '../schemas.ts'

const ONE = 2 ** 30

/** What a header says about the clocks. */
export function describeClocks(clocks: AgreedClocks, { named }: Pick<Naming, 'named'>): SignedClocks {
  const unit = clocks.operators[1] > 1 ? 'operators' : 'voters'
  const [inStep, of] = clocks[unit]
  return {
    tGlobal: clocks.t / ONE,
    isLocked: clocks.locked,
    weightInStep: clocks.share / ONE,
    count: { inStep, of, unit },
    outOfStep: clocks.voters[1] - clocks.voters[0],
    named: clocks.named.map(([key, value]) => ({ ...named(key), ...describeClock(value, 'out-of-step') })),
  }
}

/** Lists the clock of every voter. The votes in the block have them, in the order of the state before it. */
export function listClocks(
  { precommits }: EpochBlock,
  before: MeshState,
  { named }: Pick<Naming, 'named'>,
): SignedClock[] {
  const witnesses = precommits && witnessesOf(precommits, before.lastValidators, before.reporters.length)
  const values = witnessedClocks(before, witnesses ?? []) ?? []
  return Array.from(values, (value, at) => ({
    ...named(before.reporters[at]!.key),
    ...describeClock(value, judgeClock(value, before.policy)),
  }))
}

/** @param measured - the state of the clock, if it has a T_sync */
function describeClock(value: number, measured: SignedClock['state']): Omit<SignedClock, 'peerId' | 'name'> {
  const hundredths = hundredthsOf(value)
  if (hundredths === undefined) return { tSync: 0, state: value === SILENT_CLOCK ? 'silent' : 'unknown' }
  return { tSync: hundredths / 100, state: measured, ...(isTiedClock(value) && { isTied: true }) }
}

/**
 * Counts the sites that are in step in an epoch, or the operators with two thirds of their sites in step.
 *
 * @param state - the state before the epoch, or one near it
 * @returns undefined for a thin block, and without the arithmetic `sites`
 */
export function countLock({ header, reports }: EpochBlock, state: MeshState): LockCount | undefined {
  const { operators, policy } = state
  if (!countsSites(policy) || (reports.length === 0 && header.decision.reportingWeight > 0)) return undefined
  const summaries = summariesIn(header.mesh, reports)
  const single = summaries.length > 0 ? [] : reports.map((bytes) => readReport(bytes, header.mesh)).filter(isReport)
  const opened = single.flatMap((report) => countedReport(report) ?? [])
  const counted =
    summaries.length > 0
      ? countSites(state, summaries, header.reference?.used ?? 'oscillator').counted
      : countedReports({ ...state, ...(header.reference && { reference: header.reference }) }, opened)
  const points = counted.map(({ cell, weight, t: [re, im] }) => ({ cell, weight, re, im }))
  const byCell = Map.groupBy(sweptAgreement(points, policy.collapseThreshold, 0).agreeing, ({ cell }) => cell)
  const cells = operators.map((operator) => ({
    inStep: byCell.get(operator.cell)?.length ?? 0,
    of: summaries.find(({ cell }) => cell === operator.cell)?.sites ?? sitesOf(operator).length,
  }))
  if (cells.length === 1) return { ...cells[0]!, unit: 'sites' }
  const steady = cells.filter(({ inStep, of }) => inStep > 0 && 3 * inStep >= 2 * of)
  return { inStep: steady.length, of: cells.length, unit: 'operators' }
}
