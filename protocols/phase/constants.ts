/** Domain of the author's signature: worth nothing as a signature of anything else. */
export const PHASE_DOMAIN = 'kairos/phase/1'
/** Whole envelope. A full node's report takes about 260 bytes. */
export const MAX_REPORT_BYTES = 512
/**
 * A report's time may differ from our clock by this much, either way. Beyond it, the cause is a replay or a wrong
 * clock.
 */
export const MAX_CLOCK_DIFFERENCE_MS = 60_000
/** Bounds on the period that an author announces. A report stays fresh for a few periods, so the period is limited. */
export const MIN_PERIOD_MS = 200
export const MAX_PERIOD_MS = 60_000

/** Rounds ω to twelve digits, so that one rhythm has one value whether it came from a period or from a frequency. */
export function roundedOmega(omega: number): number {
  return Number(omega.toPrecision(12))
}
