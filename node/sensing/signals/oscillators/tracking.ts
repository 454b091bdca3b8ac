import { isMeasured, type Slot } from '../../../../protocols/signals/index.ts'
import { toTurns, type Series } from '../../phase/index.ts'
import type { LockStatus } from '../../coherence/index.ts'
import type { Shape } from '../types.ts'
import { phaseAt, wrapped, type Motion } from './motion.ts'

const PHASE_GAIN = 0.7
const FREQUENCY_GAIN = 0.3
/** The filter forgets its start well within this many slots. */
const SLOTS = 24
/** The steady frequency is the median of this many turns, so that a few slots of noise do not change it. */
const STEADY_TURNS = 9
/** A rhythm stays this near to its prediction, and noise rarely does so several times in a row. */
const MAX_ERROR_TURNS = 1 / 8
const CHECKED_SLOTS = 4
/** Slots arrive late, and in a large mesh only every ten seconds. */
const MAX_AGE = { slots: 4, seconds: 12 }

export interface Tracked extends Motion {
  /** The frequency to keep when the sensor is lost. */
  readonly steadyHertz: number
}

/**
 * Predicts a sensor's phase from its recent slots. It keeps no state, so all nodes that have the same slots predict the same.
 *
 * @returns undefined unless the latest slots are recent and hold a rhythm
 */
export function track(
  { slots, newest, omega, slotUs, standing }: Series & Shape & { standing?: LockStatus | undefined },
  nowS: number,
): Tracked | undefined {
  const slotS = slotUs / 1e6
  if (newest === undefined || !omega || !hasPhase(newest)) return undefined
  if (Math.abs(nowS - newest.number * slotS) > MAX_AGE.slots * slotS + MAX_AGE.seconds) return undefined
  const recent = Array.from({ length: SLOTS }, (_, k) => slots.get(newest.number - SLOTS + 1 + k))
  const nominalHz = omega / (2 * Math.PI)
  const isTracked = isMeasured(newest.track)
  const points = recent.filter(hasPhase).flatMap((slot): Motion | [] => {
    const timeS = slot.number * slotS
    if (isMeasured(slot.track))
      return { timeS, turns: toTurns(slot.track!), hertz: nominalHz + slot.track!.offset / slotS }
    return isTracked ? [] : { timeS, turns: toTurns(slot), hertz: standing?.frequencyHz ?? nominalHz }
  })
  const paces = points.slice(1).flatMap((point, at) => {
    const before = points[at]!
    const isNext = point.timeS - before.timeS < 1.5 * slotS
    return isNext ? [before.hertz + wrapped(point.turns - phaseAt(before, point.timeS)) / slotS] : []
  })
  if (paces.length < CHECKED_SLOTS) return undefined
  let motion: Motion = { ...points[0]!, hertz: median(paces.slice(0, CHECKED_SLOTS + 1)) }
  let regular = 0
  for (const { timeS, turns } of points.slice(1)) {
    const error = wrapped(turns - phaseAt(motion, timeS))
    regular = Math.abs(error) <= MAX_ERROR_TURNS ? regular + 1 : 0
    const hertz = motion.hertz + (FREQUENCY_GAIN * error) / (timeS - motion.timeS)
    motion = { timeS, turns: turns - (1 - PHASE_GAIN) * error, hertz }
  }
  const last = points.at(-1)!
  const isLevel = recent.slice(-CHECKED_SLOTS).every((slot) => slot?.track?.state === 'exact' && slot.track.isLevel)
  const isRegular = regular >= CHECKED_SLOTS && Math.abs(motion.hertz - last.hertz) * slotS < 0.5
  // The filter cannot follow a falling grid, but each of its slots is exact.
  if (isLevel && !isRegular) motion = last
  const isPlausible = (isRegular || isLevel) && motion.hertz > 0
  return isPlausible ? { ...motion, steadyHertz: median(paces.slice(-STEADY_TURNS)) } : undefined
}

function hasPhase(slot: Slot | undefined): slot is Slot {
  return (
    slot !== undefined &&
    slot.track?.state !== 'outside-band' &&
    (isMeasured(slot.track) || slot.re !== 0 || slot.im !== 0)
  )
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!
}
