import type { Doubt, Track } from '../../../../protocols/signals/index.ts'

/** The lowest and the highest frequency that a rhythm is tracked at, in Hz. */
export type Band = readonly [low: number, high: number]

export interface Rhythm {
  readonly nominalHz: number
  readonly slotS: number
  readonly band: Band
  readonly arePhases: boolean
}

/** The fit of about two cycles. */
export interface Block {
  readonly timeS: number
  readonly turns: number
  readonly amplitude: number
  /** The variance of the readings of a wave. */
  readonly variance: number
}

/** The mean frequency around one time. */
export interface Moment {
  readonly timeS: number
  readonly hz: number
  /** How far noise may have moved `hz`. */
  readonly noiseHz: number
  /** The size of the rate of change in Hz/s, less its noise. */
  readonly rate?: number
}

/** The amplitude against which a loss of voltage is measured. It is 0 until the signal has shown a rhythm. */
export interface Baseline {
  amplitude: number
}

/** What a tracker has found in one slot. Only the track leaves the site. */
export interface Finding {
  readonly track: Track
  readonly amplitude?: number
  /** These two are measured only for mains and other fast rhythms. */
  readonly moments?: readonly Moment[]
  /** The first and the last time at which the voltage of the mains was below a tenth. */
  readonly dark?: readonly [fromS: number, toS: number]
  /** The usual amplitude is known to be that of a rhythm, even if no recent slot shows one. */
  readonly hadRhythm?: boolean
}

export function doubt(state: Doubt): Finding {
  return { track: { state, re: 0, im: 0, offset: 0, isLevel: false, hasJump: false } }
}

export function makeRoughTrack(turns: number, offset: number): Track {
  const angle = 2 * Math.PI * turns
  return { state: 'rough', re: Math.cos(angle), im: Math.sin(angle), offset, isLevel: false, hasJump: false }
}
