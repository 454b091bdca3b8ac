// Decides when a certificate is renewed, and how long the node waits after an order.
import { backoffMs, jittered } from '../../../../../protocols/shared/backoff.ts'

const HOUR_MS = 3_600_000
/** These pauses stay below five failures an hour, which is the limit of Let's Encrypt. */
const FIRST_PAUSE_MS = 120_000
const PAUSE_FACTOR = 4
const USUAL_PAUSE_MS = 6 * HOUR_MS
/** No pause is longer, so a time that is further ahead was set by a wrong clock. */
export const LONGEST_PAUSE_MS = 7 * 24 * HOUR_MS

export interface Life {
  notBefore: number
  notAfter: number
}

/** Six hours, or less for a certificate that is so short-lived that it needs more attention. */
export function usualPauseMs(life: Life | undefined): number {
  return life === undefined ? USUAL_PAUSE_MS : Math.min((life.notAfter - life.notBefore) / 24, USUAL_PAUSE_MS)
}

/** @param askedMs - the authority's `Retry-After` */
export function pauseAfterFailuresMs(
  failures: number,
  life: Life | undefined,
  askedMs = 0,
  random = Math.random(),
): number {
  const own = jittered(backoffMs(failures - 1, FIRST_PAUSE_MS, usualPauseMs(life), PAUSE_FACTOR), random)
  return Math.max(own, Math.min(askedMs, LONGEST_PAUSE_MS))
}

export function hasCome(at: number, now: number): boolean {
  return now >= at || at - now > LONGEST_PAUSE_MS
}

/**
 * Picks a time in the authority's window, or else the end of two thirds of the life. A quarter of the life is always left
 * for an outage.
 *
 * @param share - where in the window this certificate is renewed, from 0 to 1
 */
export function renewalTime(
  { notBefore, notAfter }: Life,
  window: { start: number; end: number } | undefined,
  share: number,
): number {
  const lifeMs = notAfter - notBefore
  if (window === undefined) return notAfter - lifeMs / 3
  return Math.min(window.start + share * (window.end - window.start), notAfter - lifeMs / 4)
}
