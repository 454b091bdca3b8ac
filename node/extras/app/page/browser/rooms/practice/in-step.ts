import type { Person } from '../../../../practice/company/routes.ts'

export type Phasor = NonNullable<Person['phasor']>

/** A person whose breaths agree less than this with each other has no phase to compare. */
const LEAST_STEADINESS = 0.7
/** Everybody of a group in step lies within this part of a breath. */
const MAX_SPREAD = 1 / 5

/**
 * Counts the people who breathe to this rhythm and are measured, and the largest group among them that is in step. A
 * mean or a median of pairs would drop as soon as one person rests.
 */
export function inStep(phasors: readonly Phasor[], cycleS: number): { together: number; of: number } {
  const measured = phasors.filter((one) => Math.abs(one.cycleS - cycleS) < 1e-6)
  const turns = measured
    .filter(({ re, im }) => Math.hypot(re, im) >= LEAST_STEADINESS)
    .map(({ re, im }) => Math.atan2(im, re) / (2 * Math.PI))
  const sizes = turns.map((first) => turns.filter((turn) => (turn - first + 1) % 1 <= MAX_SPREAD).length)
  const largest = Math.max(0, ...sizes)
  return { together: largest > 1 ? largest : 0, of: measured.length }
}
