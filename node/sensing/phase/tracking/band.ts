import { TURN } from './turns.ts'
import type { Band, Rhythm } from './types.ts'

/** From this frequency on, a rhythm is treated like mains. */
const FAST_HZ = 10
/** Bands as multiples of the nominal frequency. */
const FAST = [0.9, 1.1] as const
const SLOW = [0.7, 2.5] as const
/** A report cannot name a frequency of more than 3.14 times the nominal one. */
export const WIDEST = [0.5, 3.1] as const
/** The period of a wave is too inexact to count the turns of a slot that has more cycles. */
export const MAX_SLOW_CYCLES = 16

/** @param isWidest - whether to cover every band that a site may have chosen for a slow rhythm */
export function chooseBand(nominalHz: number, slotS: number, isWidest = false): Band {
  const [low, high] = nominalHz >= FAST_HZ || nominalHz * slotS > MAX_SLOW_CYCLES ? FAST : isWidest ? WIDEST : SLOW
  return [low * nominalHz, high * nominalHz]
}

/** Returns the frequency that stands for a band in slots and reports. */
export function chooseNominalHz([low, high]: Band): number {
  return Number(Math.max(high / 3, Math.min(low / SLOW[0], (low + high) / 2)).toPrecision(10))
}

export function isNarrow({ nominalHz, band }: Pick<Rhythm, 'nominalHz' | 'band'>): boolean {
  return band[0] >= 0.999 * FAST[0] * nominalHz && band[1] <= 1.001 * FAST[1] * nominalHz
}

/** Only such a rhythm has events and disturbances. */
export function isFast(rhythm: Rhythm): boolean {
  return !isSlow(TURN * rhythm.nominalHz) && isNarrow(rhythm)
}

export function isSlow(omega: number | null | undefined): boolean {
  return (omega ?? Infinity) < TURN * FAST_HZ
}
