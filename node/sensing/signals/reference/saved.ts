import { z } from 'zod'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import { slotBytes, slotsFromBytes, slotsToBytes } from '../../../../protocols/signals/index.ts'
import { isSameShape } from '../compare.ts'
import { SlotSeries } from '../sites.ts'

const MAX_PEERS = 64

const savedCodec = defineCodec(
  'saved slots',
  1_048_576,
  z.object({
    name: z.string(),
    omega: z.number().nullable(),
    slotUs: z.int(),
    own: slotBytes,
    peers: z.array(z.tuple([z.string(), slotBytes])).max(MAX_PEERS),
  }),
)

export function saveSlots(name: string, own: SlotSeries, peers: ReadonlyMap<string, SlotSeries>): Uint8Array {
  const bytesOf = ({ slots }: SlotSeries): Uint8Array => slotsToBytes([...slots.values()])
  const alike = [...peers].filter(([, series]) => isSameShape(series, own)).slice(-MAX_PEERS)
  const saved = alike.map(([peerId, series]): [string, Uint8Array] => [peerId, bytesOf(series)])
  return savedCodec.encode({ name, omega: own.omega, slotUs: own.slotUs, own: bytesOf(own), peers: saved })
}

/**
 * Puts the site's own slots before those that it has made since. Slots from the future are left out.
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
  function filled(series: SlotSeries, slots: Uint8Array): SlotSeries {
    const past = slotsFromBytes(slots).filter(({ number }) => (number * own.slotUs) / 1000 <= nowMs)
    for (const slot of [...past, ...series.slots.values()]) series.add(slot)
    return series
  }
  filled(own, saved.own)
  return new Map(saved.peers.map(([peerId, slots]) => [peerId, filled(new SlotSeries(own), slots)]))
}
