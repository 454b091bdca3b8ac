import { z } from 'zod'
import { defineCodec } from '../shared/codec.ts'
import { bytes } from '../shared/fields.ts'

export const MAX_ENTRY_BYTES = 4096
export const MAX_CHECKPOINT_CHARS = 16_384
const HASH_BYTES = 32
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

export const stretchCodec = defineCodec('stretch', 9_437_184, stretchData)
