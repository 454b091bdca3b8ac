// What two slots say about the phase between them. Phases are in turns.
import type { Slot } from '../../../../protocols/signals/index.ts'
import { isMeasured } from '../../../../protocols/signals/tracks.ts'
import { inner, ZERO, type Complex } from '../complex.ts'

export const TURN = 2 * Math.PI
export const DEGREE = 1 / 360

export type TrackedSlot = Omit<Slot, 'boundMs'>

/** @returns the same phase between −0.5 and 0.5 */
export function wrap(turns: number): number {
  return turns - Math.round(turns)
}

export function toTurns({ re, im }: Complex): number {
  return Math.atan2(im, re) / TURN
}

/** @returns the upper median, or NaN of no values */
export function median(values: readonly number[]): number {
  return new Float64Array(values).sort()[values.length >> 1] ?? NaN
}

/** Whether a site itself doubts this slot of a slow rhythm. */
export function isDoubtful({ track }: TrackedSlot): boolean {
  return track !== undefined && (track.hasJump ? track.state !== 'exact' : !isMeasured(track))
}

/**
 * Returns conj(u) · v for the same slot of two sites. It is 0 if their frequencies differ by half a turn a slot, because
 * 51 Hz would otherwise seem in step with 50 Hz.
 *
 * @param isFixed - whether to use the fit at the nominal frequency even if both sites have tracked the rhythm
 */
export function multiplySlots(u: TrackedSlot, v: TrackedSlot, isFixed = false): Complex {
  if (!isMeasured(u.track) || !isMeasured(v.track)) return inner(u, v)
  if (Math.abs(u.track!.offset - v.track!.offset) >= 0.5) return ZERO
  return isFixed ? inner(u, v) : inner(u.track!, v.track!)
}

/**
 * Counts the turns between two tracked slots of one site. Their frequencies give the whole turns, and bridge a jump.
 *
 * @param cycles - the turns of a slot at the nominal frequency
 * @returns NaN if the count is in doubt
 */
export function countTurns(earlier: TrackedSlot, later: TrackedSlot, cycles: number): number {
  const [u, v, slots] = [earlier.track!, later.track!, later.number - earlier.number]
  const expected = (cycles + (u.offset + v.offset) / 2) * slots
  const isExact = u.state === 'exact' && v.state === 'exact'
  if (!(isExact && slots === 1) && Math.abs(u.offset - v.offset) * slots > 0.75) return NaN
  if (u.hasJump || v.hasJump) return isExact ? expected : NaN
  const rest = wrap(toTurns(inner(u, v)) - expected)
  // A jump within a gap is seen by neither slot.
  const most = !isExact ? 0.25 : slots === 1 ? 0.5 : 15 * DEGREE
  return Math.abs(rest) <= most ? expected + rest : NaN
}
