import { hasSummaries } from './sites.ts'
import type { ComplexQ30, Policy } from './types.ts'

/** Until a mesh is quiet, its idle epochs come after this many times `epochMs`. */
export const IDLE_FACTOR = 10
const MIN_PULSE_MS = 1000
const ONE = 2 ** 30
/** In a quiet mesh with summaries, a site's T counts as changed when it has moved this far in the complex plane. */
const MIN_MOVE = 0.01 * ONE

type Pace = Pick<Policy, 'epochMs' | 'idleEpochMs'>

/** The longest time that an idle chain goes without a sign of life, and that anything waits for an epoch. */
export function pulseMs({ epochMs, idleEpochMs }: Pace): number {
  return Math.min(idleEpochMs, Math.max(IDLE_FACTOR * epochMs, MIN_PULSE_MS))
}

/** Whether idle epochs are so rare that the mesh needs wake-ups and heartbeats (protocols/pace/spec.md). */
export function isQuiet(policy: Pace): boolean {
  return policy.idleEpochMs > pulseMs(policy)
}

/**
 * Whether a change of a site's T is worth an epoch. Without summaries, a site may run a release that sends no wake-ups, so
 * any change counts.
 */
export function hasMoved(from: ComplexQ30, to: ComplexQ30, policy: Policy): boolean {
  if (!hasSummaries(policy) || !isQuiet(policy)) return from[0] !== to[0] || from[1] !== to[1]
  return isDistinct(from, to, policy)
}

/** Whether two values of T are too far apart for one to stand for the other. */
export function isDistinct(from: ComplexQ30, to: ComplexQ30, policy: Pick<Policy, 'collapseThreshold'>): boolean {
  const distance = Math.hypot(to[0] - from[0], to[1] - from[1])
  const isCollapsed = ([re, im]: ComplexQ30): boolean => re * re + im * im >= policy.collapseThreshold * ONE
  return distance >= MIN_MOVE || isCollapsed(from) !== isCollapsed(to)
}
