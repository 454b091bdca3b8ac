// The windows are made of slots alone, so these are all that a restart must keep. They are packed, which spares the disk.
import { z } from 'zod'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import { isMeasured, phases } from '../../../../protocols/signals/index.ts'
import { isSameShape } from '../compare.ts'
import { SlotSeries } from '../sites.ts'
import { pack, unpack } from './packing.ts'

const MAX_PEERS = 64

/** The amplitude and the clock's bound are those of the newest slot. A bound of null is infinite. */
const savedSeries = z.object({ phases, value: z.number(), boundMs: z.number().min(0).nullable() })
type SavedSeries = z.output<typeof savedSeries>

const savedCodec = defineCodec(
  'saved slots',
  65_536,
  z.object({
    name: z.string(),
    omega: z.number().nullable(),
    slotUs: z.int(),
    own: savedSeries,
    peers: z.array(z.tuple([z.string(), savedSeries])).max(MAX_PEERS),
  }),
)

function savedOf(series: SlotSeries): SavedSeries {
  const { value = 0, boundMs = Infinity } = series.newest ?? {}
  return { phases: pack(series), value, boundMs: boundMs === Infinity ? null : boundMs }
}

export function saveSlots(name: string, own: SlotSeries, peers: ReadonlyMap<string, SlotSeries>): Uint8Array {
  const alike = [...peers].filter(([, series]) => isSameShape(series, own)).slice(-MAX_PEERS)
  const saved = alike.map(([peerId, series]): [string, SavedSeries] => [peerId, savedOf(series)])
  return savedCodec.encode({ name, omega: own.omega, slotUs: own.slotUs, own: savedOf(own), peers: saved })
}

/**
 * Puts the site's own slots before those that it has made since. Slots age by their numbers, so the pause decays them.
 * It ignores damaged bytes, the slots of another signal, and slots from the future.
 *
 * @returns the slots of the peers
 */
export function resumeSlots(bytes: Uint8Array, name: string, own: SlotSeries, nowMs: number): Map<string, SlotSeries> {
  let saved: ReturnType<typeof savedCodec.decode>
  try {
    saved = savedCodec.decode(bytes)
  } catch {
    return new Map()
  }
  if (saved.name !== name || !isSameShape(saved, own)) return new Map()
  function filled(series: SlotSeries, { phases: packed, value, boundMs }: SavedSeries): SlotSeries {
    const past = [...unpack(packed).slots.values()]
      .filter(({ number }) => (number * own.slotUs) / 1000 <= nowMs)
      .map((slot) => ({
        ...slot,
        value: isMeasured(slot.track) ? value : slot.value * value,
        boundMs: boundMs ?? Infinity,
      }))
    for (const slot of [...past, ...series.slots.values()]) series.add(slot)
    return series
  }
  filled(own, saved.own)
  return new Map(saved.peers.map(([peerId, series]) => [peerId, filled(new SlotSeries(own), series)]))
}
