import {
  decodeTrack,
  encodeFlags,
  isMeasured,
  MAX_PHASES,
  othersCodec,
  RUN_BYTES,
  type PackedOthers,
  type Phases,
  type Slot,
} from '../../../../protocols/signals/index.ts'
import { toTurns, wrap, type Series } from '../../phase/index.ts'
import type { OtherSites } from './rules.ts'

const [LOST, NO_RHYTHM, FIRST_PHASE] = [0, 1, 2]
/** A step of 1.4° adds a tenth of the timing noise that a lock tolerates. */
const STEPS = 254
/** A packed frequency only has to tell the whole turns, so it has this many steps for one turn a slot. */
const OFFSET_STEPS = 8
/** The keys and the numbers of an offer and its site take less than this. */
const OFFER_BYTES = 64

/** Packs a whole window, so that the receiver needs no earlier message, and the site can be replaced at any time. */
export function pack({ slots, newest }: Series, last = newest?.number ?? 0): Phases {
  const bytes = Uint8Array.from({ length: MAX_PHASES }, (_, at) => {
    const slot = slots.get(last - MAX_PHASES + 1 + at)
    // Slots from before the site's clock was in step are left out, as in any comparison.
    if (slot === undefined || (slot.boundMs === Infinity && newest!.boundMs < Infinity)) return LOST
    if (slot.re === 0 && slot.im === 0) return NO_RHYTHM
    return FIRST_PHASE + ((Math.round((STEPS * Math.atan2(slot.im, slot.re)) / (2 * Math.PI)) + STEPS) % STEPS)
  })
  return { last, bytes, ...(newest?.track && { tracks: packTracks(slots, { last, bytes }) }) }
}

function readTurns(byte: number): number {
  return (byte - FIRST_PHASE) / STEPS
}

/** A track is packed as its distance from the slot's phase. On a calm grid that is 0, so a window is one run. */
function packTracks(slots: Series['slots'], { last, bytes }: Phases): Uint8Array {
  const runs: number[][] = []
  for (const [at, byte] of bytes.entries()) {
    const { track } = slots.get(last - bytes.length + 1 + at) ?? {}
    const shift = isMeasured(track) ? STEPS * wrap(toTurns(track!) - readTurns(byte)) : 0
    const offset = Math.round(OFFSET_STEPS * (track?.offset ?? 0))
    const flags = encodeFlags(track?.state === 'exact' ? { ...track, state: 'rough' } : track)
    const fields = [flags, Math.abs(shift) < 1 ? 0 : Math.round(shift), offset >> 8, offset & 255]
    const run = runs.at(-1)
    if (run !== undefined && (byte === LOST || fields.every((field, k) => field === run[k + 1]))) run[0]! += 1
    else runs.push([1, ...fields])
  }
  return Uint8Array.from(runs.flat())
}

function unpackTracks({ bytes, tracks = new Uint8Array() }: Phases): Slot['track'][] {
  const view = new DataView(tracks.buffer, tracks.byteOffset, tracks.byteLength)
  const all: Slot['track'][] = []
  for (let at = 0; at + RUN_BYTES <= tracks.length; at += RUN_BYTES)
    for (const byte of bytes.subarray(all.length, all.length + tracks[at]!)) {
      const angle = 2 * Math.PI * readTurns(byte + view.getInt8(at + 2))
      all.push(decodeTrack(tracks[at + 1]!, angle, view.getInt16(at + 3) / OFFSET_STEPS))
    }
  return all
}

export function unpack(phases: Phases): Series {
  const [{ last, bytes }, tracks] = [phases, unpackTracks(phases)]
  const slots = new Map<number, Slot>()
  let newest: Slot | undefined
  for (const [at, byte] of bytes.entries()) {
    if (byte === LOST) continue
    const [value, angle] = [Number(byte !== NO_RHYTHM), 2 * Math.PI * readTurns(byte)]
    const number = last - bytes.length + 1 + at
    newest = {
      number,
      re: value * Math.cos(angle),
      im: value * Math.sin(angle),
      value,
      boundMs: 0,
      ...(tracks[at] && { track: tracks[at] }),
    }
    slots.set(number, newest)
  }
  return { slots, newest }
}

/** A full node packs the same series for each site that asks. */
const packed = new WeakMap<object, Phases>()

function packOnce(series: Series): Phases[] {
  if (series.newest === undefined) return []
  return [packed.getOrInsertComputed(series.newest, () => pack(series))]
}

/** If the tracks of all offers do not fit into an answer, the last ones go without. */
export function packOthers({ ownWeight, others }: OtherSites): PackedOthers {
  let room = othersCodec.maxBytes - (others.flatMap(({ offers }) => offers).length + 1) * (MAX_PHASES + OFFER_BYTES)
  const fit = ({ tracks, ...plain }: Phases): Phases =>
    tracks && (room -= tracks.length) >= 0 ? { ...plain, tracks } : plain
  return {
    ownWeight,
    others: others.map(({ weight, offers }) => ({ weight, offers: offers.flatMap(packOnce).map(fit) })),
  }
}

export function unpackOthers({ ownWeight, others }: PackedOthers): OtherSites {
  return { ownWeight, others: others.map(({ weight, offers }) => ({ weight, offers: offers.map(unpack) })) }
}
