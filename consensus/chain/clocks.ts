import { weightOf } from '../../protocols/shared/weight.ts'
import { partsOf } from '../light/powers.ts'
import type { Witness } from './certificate.ts'
import { MAX_HEADER_DISSENTERS } from './limits.ts'
import type { AgreedClocks, EpochHeader, MeshState, Policy, Reporter } from './types.ts'
import { isOneHonest, totalPower } from './validators.ts'

// What an epoch says with the policy key `clocks` (adr/0008-the-clocks.md). All nodes must compute the same bits, so this
// file uses only the operations + − · / of IEEE 754, in a fixed order.

const ONE = 2 ** 30

// A clock's value is one byte, and a better clock has a higher one (protocols/clocks/spec.md).
export const SILENT_CLOCK = 0
export const UNKNOWN_CLOCK = 1
const FIRST_MEASURED = 2

/** @param isTied - the clocks differ, and no majority says that this one is wrong */
export function encodeClock(hundredths: number, isTied = false): number {
  return FIRST_MEASURED + 2 * hundredths + Number(!isTied)
}

/** Returns T_sync in hundredths, or undefined for a clock that is silent or unknown. */
export function hundredthsOf(value: number): number | undefined {
  return value < FIRST_MEASURED ? undefined : (value - FIRST_MEASURED) >> 1
}

export function isTiedClock(value: number): boolean {
  return value >= FIRST_MEASURED && value % 2 === 0
}

export type ClockState = 'in-step' | 'out-of-step' | 'unknown' | 'silent'

/** A clock is in step by the same threshold as a sensor. */
export function judgeClock(value: number, { collapseThreshold }: Pick<Policy, 'collapseThreshold'>): ClockState {
  const hundredths = hundredthsOf(value)
  if (hundredths === undefined) return value === SILENT_CLOCK ? 'silent' : 'unknown'
  return hundredths * hundredths * ONE >= 10_000 * collapseThreshold ? 'in-step' : 'out-of-step'
}

/** A chain without the policy `clocks` accepts no vote with clocks. */
export function hasEarlyClocks(witnesses: readonly Pick<Witness, 'extension'>[], policy: Policy): boolean {
  return !policy.clocks && witnesses.some(({ extension }) => extension.clocks !== undefined)
}

/**
 * Gives each reporter the highest value that more than a third of all the power vouches for. Liars cannot raise it without
 * an honest validator, and cannot lower it, because every certificate has more than a third of honest power.
 *
 * @returns undefined if too few of the votes say anything about the clocks
 */
export function witnessedClocks(
  { lastValidators, reporters }: Pick<MeshState, 'lastValidators' | 'reporters'>,
  witnesses: readonly Witness[],
): Uint8Array | undefined {
  const total = totalPower(lastValidators)
  const votes = witnesses.flatMap(({ power, extension: { clocks } }) => (clocks ? { weight: power, clocks } : []))
  if (!isOneHonest(weightOf(votes), total)) return undefined
  return Uint8Array.from(reporters, (_, at) => {
    let power = 0
    const best = votes.toSorted((a, b) => b.clocks[at]! - a.clocks[at]!)
    return best.find(({ weight }) => isOneHonest((power += weight), total))!.clocks[at]!
  })
}

/** Computes the field of the header that only a chain with the policy key `clocks` has. */
export function judgeClocks(state: MeshState, witnesses: readonly Witness[]): Pick<EpochHeader, 'clocks'> {
  const values = witnessedClocks(state, witnesses)
  const clocks = values && weighClocks(state, state.reporters, values)
  return clocks === undefined ? {} : { clocks }
}

/**
 * The members of a cell share their operator's weight equally, and a silent or unknown clock counts as 0.
 *
 * @param values - one for each reporter
 */
export function weighClocks(
  { operators, policy }: Pick<MeshState, 'operators' | 'policy'>,
  reporters: readonly Reporter[],
  values: Uint8Array,
): AgreedClocks | undefined {
  const parts = partsOf(weightOf(operators))
  const byCell = Map.groupBy(reporters.entries(), ([, { cell }]) => cell)
  const cells = operators.flatMap(({ cell, weight }) => {
    const members = byCell.get(cell)?.map(([at, { key }], _, all) => ({
      key,
      value: values[at]!,
      weight: Math.floor((weight * parts) / all.length),
      isInStep: judgeClock(values[at]!, policy) === 'in-step',
    }))
    return members === undefined ? [] : [members]
  })
  const all = cells.flat()
  const [total, inStep] = [weightOf(all), all.filter(({ isInStep }) => isInStep)]
  if (total === 0) return undefined
  const sum = all.reduce((sum, { weight, value }) => sum + weight * (hundredthsOf(value) ?? 0), 0)
  const steady = cells.filter((members) => 3 * members.filter(({ isInStep }) => isInStep).length >= 2 * members.length)
  return {
    t: Math.round((sum / (100 * total)) * ONE),
    locked: 3 * weightOf(inStep) >= 2 * total,
    share: Math.round((weightOf(inStep) / total) * ONE),
    voters: [inStep.length, all.length],
    operators: [steady.length, cells.length],
    named: all
      .filter(({ isInStep }) => !isInStep)
      .sort((a, b) => b.weight - a.weight)
      .slice(0, MAX_HEADER_DISSENTERS)
      .map(({ key, value }) => [key, value]),
  }
}
