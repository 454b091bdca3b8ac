import { z } from 'zod'
import type { Protocol } from '../shared/call.ts'
import { defineCodec } from '../shared/codec.ts'
import { bytes } from '../shared/fields.ts'
import { HASH_BYTES, MAX_CHECKPOINT_CHARS, MAX_ENTRY_BYTES } from './constants.ts'

/** Journals are cut at the multiples of this index. */
export const STRETCH_ENTRIES = 2048
export const MAX_STRETCHES = 32_768

const count = z.int().min(0)
const time = count.max(8.64e15)
const times = z.tuple([time, time])
const range = { origin: z.string().max(255), name: z.string().max(128), from: count, to: count }

/** `to` is the index after the last entry, and `root` is the journal's root at that size. */
export const stretchLabel = z.object({ ...range, times, root: bytes(HASH_BYTES) })
export type StretchLabel = z.output<typeof stretchLabel>

export const stretchData = z.object({
  ...range,
  checkpoint: z.string().max(MAX_CHECKPOINT_CHARS),
  entries: z.array(bytes(0, MAX_ENTRY_BYTES)).max(STRETCH_ENTRIES),
  hashes: z.array(bytes(HASH_BYTES)).max(STRETCH_ENTRIES + 128),
})
export type StretchData = z.output<typeof stretchData>

const about = z.strictObject({ peerId: z.string().max(128), name: range.name.optional(), times })

const request = z.discriminatedUnion('op', [
  z.strictObject({ op: z.literal('list'), about: about.nullable() }),
  z.strictObject({ op: z.literal('read'), label: stretchLabel }),
  z.strictObject({ op: z.literal('take') }),
])
export type StretchRequest = z.output<typeof request>

const offer = stretchLabel.extend({ isLive: z.boolean() })

export const STRETCH_ANSWERS = {
  list: defineCodec('stretch list', 16_777_216, z.array(offer).max(MAX_STRETCHES)),
  read: defineCodec('stretch', 9_437_184, stretchData),
  take: defineCodec('stretches taken', 64, z.object({ isDone: z.boolean() })),
} as const

export const STRETCHES: Protocol<StretchRequest> = {
  id: '/kairos/stretches/1.0.0',
  requests: defineCodec('stretch request', 2048, request),
  brokenCode: 'E_PEER_UNREACHABLE',
}
