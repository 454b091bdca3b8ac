/** Why a site does not know its frequency in a slot. */
export const DOUBTS = ['outside-band', 'noisy', 'sparse', 'no-signal'] as const
export type Doubt = (typeof DOUBTS)[number]
/** Why a frequency is unknown. */
export type UnknownReason = 'warming' | 'unsteady' | 'clock' | 'outside-band' | 'noisy' | 'sparse' | 'no-signal'
/** `exact` follows each cycle, `rough` only tells the whole turns between slots, and `held` repeats an earlier frequency. */
const STATES = ['exact', 'rough', 'held', ...DOUBTS] as const
const CLOCKS = ['host', 'count', 'utc'] as const
export type Clock = (typeof CLOCKS)[number]

/** A rhythm in one slot, measured at its own frequency. With a doubt, the phasor and the frequency are 0. */
export interface Track {
  readonly state: (typeof STATES)[number]
  readonly re: number
  readonly im: number
  /** How many turns a slot the rhythm is faster than its nominal frequency. */
  readonly offset: number
  /** The amplitude varied by less than 5 %. */
  readonly isLevel: boolean
  /** The phase has jumped. In a slot that is not `exact`, it says that the slot holds an artefact. */
  readonly hasJump: boolean
  /** Where the site's times come from; by default `host`. */
  readonly clock?: Clock
  /** The rate of the site's counted times is in doubt, so the slot tells no frequency. */
  readonly hasClockDoubt?: true
}

export const TRACK_BYTES = 7
/** A larger offset could not be packed. */
const MAX_OFFSET = 4000
const ANGLE_STEP = Math.PI / 32_768

export function isMeasured(track: Track | undefined): boolean {
  return track?.state === 'exact' || track?.state === 'rough' || track?.state === 'held'
}

/** @returns 0 for a slot without a track */
export function encodeFlags(track: Track | undefined): number {
  if (track === undefined) return 0
  const { state, isLevel, hasJump, clock = 'host', hasClockDoubt } = track
  const ofClock = 32 * CLOCKS.indexOf(clock) + (hasClockDoubt ? 128 : 0)
  return 1 + STATES.indexOf(state) + 8 * Number(isLevel) + 16 * Number(hasJump) + ofClock
}

export function decodeTrack(flags: number, angle: number, offset: number): Track | undefined {
  const state = STATES[(flags & 7) - 1]
  if (state === undefined || !(Math.abs(offset) <= MAX_OFFSET)) return undefined
  const [isLevel, hasJump, clock] = [(flags & 8) > 0, (flags & 16) > 0, CLOCKS[(flags >> 5) & 3] ?? 'host']
  const track = {
    state,
    re: Math.cos(angle),
    im: Math.sin(angle),
    offset,
    isLevel,
    hasJump,
    clock,
    ...(flags >= 128 && { hasClockDoubt: true as const }),
  }
  return isMeasured(track) ? track : { ...track, re: 0, im: 0, offset: 0, isLevel: false }
}

export function tracksToBytes(slots: readonly { readonly track?: Track }[]): Uint8Array {
  const view = new DataView(new ArrayBuffer(slots.length * TRACK_BYTES))
  for (const [k, { track }] of slots.entries()) {
    if (track === undefined) continue
    view.setUint8(k * TRACK_BYTES, encodeFlags(track))
    view.setInt16(k * TRACK_BYTES + 1, Math.round(Math.atan2(track.im, track.re) / ANGLE_STEP))
    view.setFloat32(k * TRACK_BYTES + 3, track.offset)
  }
  return new Uint8Array(view.buffer)
}

export function readTrack({ buffer, byteOffset, byteLength }: Uint8Array, index: number): Track | undefined {
  if ((index + 1) * TRACK_BYTES > byteLength) return undefined
  const view = new DataView(buffer, byteOffset + index * TRACK_BYTES, TRACK_BYTES)
  return decodeTrack(view.getUint8(0), view.getInt16(1) * ANGLE_STEP, view.getFloat32(3))
}
