import { z } from 'zod'
import { defineCodec } from '../shared/codec.ts'
import { bytes } from '../shared/fields.ts'
import { steadySite } from './phases.ts'
import { readTrack, TRACK_BYTES, type Track } from './tracks.ts'

export const SIGNAL_NAME = /^[a-z0-9][a-z0-9._-]{0,63}$/
/** The number of signals that one node can have, including `default`. */
export const MAX_SIGNALS = 32
/** The number of slots of one signal in one message. */
export const MAX_SLOTS = 320
const MAX_MESSAGE_BYTES = 65_536
const SLOT_BYTES = 40
/** Squares and sums of values below this limit cannot overflow. */
const MAX_VALUE = 1e120

/** A slot with this error bound follows a step of its site's times, so the earlier slots of that site no longer count. */
export const STEPPED_BOUND_MS = 1e9

/** What one site measured during one slot of mesh time. */
export interface Slot {
  /** The slot begins at `number` times its length after 1970. */
  readonly number: number
  /** The phasor at the beginning of the slot. It has length 1, or 0 for a level or if there was no rhythm. */
  readonly re: number
  readonly im: number
  /** The amplitude of a rhythm, or the mean of a level. */
  readonly value: number
  /** The error bound of the site's clock. It is `Infinity` while that clock is not in step. */
  readonly boundMs: number
  /** It is absent for a level. `default` has one only to state a doubt. */
  readonly track?: Track
}

export function slotsToBytes(slots: readonly Slot[]): Uint8Array {
  const view = new DataView(new ArrayBuffer(slots.length * SLOT_BYTES))
  for (const [k, { number, re, im, value, boundMs }] of slots.entries())
    for (const [part, one] of [number, re, im, value, boundMs].entries())
      view.setFloat64(k * SLOT_BYTES + 8 * part, one)
  return new Uint8Array(view.buffer)
}

export function slotsFromBytes({ buffer, byteOffset, byteLength }: Uint8Array, tracks?: Uint8Array): Slot[] {
  const view = new DataView(buffer, byteOffset, byteLength)
  const slots: Slot[] = []
  for (let at = 0; at + SLOT_BYTES <= byteLength; at += SLOT_BYTES) {
    const part = (k: number): number => view.getFloat64(at + 8 * k)
    const track = tracks && readTrack(tracks, slots.length)
    slots.push({ number: part(0), re: part(1), im: part(2), value: part(3), boundMs: part(4), ...(track && { track }) })
  }
  return slots
}

function isSlot({ number, re, im, value, boundMs }: Slot): boolean {
  return Number.isSafeInteger(number) && re * re + im * im <= 1 + 1e-9 && Math.abs(value) <= MAX_VALUE && boundMs >= 0
}

function areSlots(bytes: unknown): boolean {
  if (!(bytes instanceof Uint8Array) || bytes.byteLength % SLOT_BYTES !== 0) return false
  return bytes.byteLength <= MAX_SLOTS * SLOT_BYTES && slotsFromBytes(bytes).every(isSlot)
}

// Unknown keys are dropped, so that a later version can add some.
const news = z.object({
  name: z.string().regex(SIGNAL_NAME),
  omega: z.number().min(0).max(1e12).nullable(),
  slotUs: z.int().min(1_000_000),
  stalled: z.boolean(),
  slots: z.custom<Uint8Array>(areSlots, 'are not slots'),
  tracks: bytes(0, MAX_SLOTS * TRACK_BYTES).exactOptional(),
  chain: z
    .object({
      state: z.enum(['collapsed', 'warming', 'off-rhythm', 'unsteady']),
      leftS: z.number().min(0).max(1e12).nullable(),
      frequencyHz: z.number().nullable(),
    })
    .exactOptional(),
  feed: z.object({ counts: z.boolean() }).exactOptional(),
  onlyPhases: z.literal(true).exactOptional(),
})
export type SignalNews = z.output<typeof news>

const message = z.object({
  periodMs: z.int().min(1000).max(60_000),
  signals: z.array(news).max(MAX_SIGNALS),
  steady: steadySite.nullable().exactOptional(),
})
export type SignalsMessage = z.output<typeof message>

export const signalsCodec = defineCodec('signal slots', MAX_MESSAGE_BYTES, message)
