import { printable, table } from '../../base/cli/text.ts'
import type { LockCount, SignedClock, SignedClocks, TGlobal } from './schemas.ts'

const STATES = { 'in-step': 'in step', 'out-of-step': 'out of step', unknown: 'unknown', silent: 'silent' }

export function formatLockCount({ inStep, of, unit }: LockCount): string {
  return `${inStep} of ${of} ${unit}`
}

/** Gives for example `0.98 of the sensors, locked`. */
export function formatTGlobal({ source, value, isLocked }: Omit<TGlobal, 'signal' | 'epoch'>): string {
  return `${value.toFixed(2)} of the ${source}, ${isLocked ? 'locked' : 'not locked'}`
}

/** Gives for example `0.67 of the clocks, locked, with 2 of 3 voters in step; attic is silent`. */
export function formatClocks({ tGlobal, isLocked, count, weightInStep, outOfStep, named }: SignedClocks): string {
  // With unequal weights, the count alone does not explain the lock.
  const isEven = Math.abs(count.inStep / count.of - weightInStep) < 0.01
  const weight = `${Math.round(100 * weightInStep)} % of the weight`
  // An operator counts only with most of its voters, so some weight can be in step while no operator is.
  const counted = `${count.inStep === 0 && !isEven ? weight : formatLockCount(count)} in step`
  const share = isEven || count.inStep === 0 ? '' : ` (${weight})`
  const value = `${formatTGlobal({ source: 'clocks', value: tGlobal, isLocked })}, with ${counted}${share}`
  const nodes = named.map((clock) => `${printable(clock.name)} is ${formatState(clock)}`)
  const more = outOfStep > named.length ? [`${outOfStep - named.length} more are not in step`] : []
  return outOfStep === 0 ? value : `${value}; ${[...nodes, ...more].join(', ')}`
}

export function formatClockRows(rows: readonly SignedClock[]): string {
  const sorted = rows.toSorted((a, b) => a.name.localeCompare(b.name))
  return table(
    ['CLOCK', 'T_SYNC', 'STATE'],
    sorted.map((clock) => [clock.name, clock.tSync.toFixed(2), formatState(clock)]),
  )
}

function formatState({ state, isTied }: SignedClock): string {
  return `${STATES[state]}${isTied ? ' (no majority says which clock is wrong)' : ''}`
}
