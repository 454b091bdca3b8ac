/** A phase that advances at a constant frequency. Phases are in cycles, and a beat has the phase 0. */
export interface Motion {
  /** Mesh time. */
  readonly timeS: number
  /** The phase at that time. */
  readonly turns: number
  readonly hertz: number
}

export interface Weighted {
  readonly value: number
  readonly weight: number
}

/** Shares of weight are compared with this tolerance, because thirds are not exact in floating point. */
const EPSILON = 1e-9

/** @returns the same phase between −0.5 and 0.5 */
export function wrapped(turns: number): number {
  return turns - Math.round(turns)
}

/** @returns the phase between 0 and 1 */
export function phaseAt({ timeS, turns, hertz }: Motion, atS: number): number {
  const phase = turns + hertz * (atS - timeS)
  return phase - Math.floor(phase)
}

export function isSameRhythm(aHz: number, bHz: number): boolean {
  return Math.abs(aHz - bHz) <= 1e-6 * aHz
}

/** The greatest value that at least this share of the weight reaches. @param values - at least one */
export function reachedBy(values: readonly Weighted[], share: number): number {
  const sorted = values.toSorted((a, b) => b.value - a.value)
  let missing = (share - EPSILON) * values.reduce((sum, { weight }) => sum + weight, 0)
  return sorted.find(({ weight }) => (missing -= weight) <= 0)!.value
}

/** Drops just under a third of the weight from each end, so that liars cannot move the result out of the honest range. */
export function trimmedMidpoint(values: readonly Weighted[]): number {
  const negated = values.map(({ value, weight }) => ({ value: -value, weight }))
  return (reachedBy(values, 1 / 3) - reachedBy(negated, 1 / 3)) / 2
}

export interface WeightedMotion {
  readonly motion: Motion
  readonly weight: number
}

/** The trimmed midpoints of the frequencies, and of the phases at `timeS` when they are unwrapped around `centre`. */
export function midpointOf(motions: readonly WeightedMotion[], timeS: number, centre: number): Motion {
  const phases = motions.map(({ motion, weight }) => ({ value: wrapped(phaseAt(motion, timeS) - centre), weight }))
  const hertz = trimmedMidpoint(motions.map(({ motion, weight }) => ({ value: motion.hertz, weight })))
  return { timeS, turns: centre + trimmedMidpoint(phases), hertz }
}
