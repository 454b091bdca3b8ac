import type { Breath } from './breath.ts'

/** Nobody breathes faster than this. */
const LEAST_CYCLE_S = 3

export interface Beat {
  /** Mesh time, in ms. */
  time: number
  frequencyHz: number
}

/** Stretches a breath to a whole number of beats, and keeps the proportions of its parts. */
export function fittedBreath(breath: Breath, rhythmHz: number): Breath {
  const cycleS = breath.reduce((sum, seconds) => sum + seconds)
  const beats = Math.max(Math.ceil(LEAST_CYCLE_S * rhythmHz - 1e-9), Math.round(cycleS * rhythmHz))
  const scale = beats / rhythmHz / cycleS
  return [breath[0] * scale, breath[1] * scale, breath[2] * scale, breath[3] * scale]
}

/** How far the beats are behind a grid that begins at `originMs`, within half a beat. Times are mesh time. */
export function behindMs({ time, frequencyHz }: Beat, rhythmHz: number, originMs: number, nowMs: number): number {
  const turns = ((nowMs - originMs) * rhythmHz - (nowMs - time) * frequencyHz) / 1000
  return (1000 * (turns - Math.round(turns))) / rhythmHz
}
