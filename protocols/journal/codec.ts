import { z } from 'zod'
import { defineCodec } from '../shared/codec.ts'
import { bytes, refused } from '../shared/fields.ts'
import {
  HASH_BYTES,
  MAX_ANSWER_BYTES,
  MAX_CHECKPOINT_CHARS,
  MAX_ENTRIES,
  MAX_ENTRY_BYTES,
  MAX_REQUEST_BYTES,
} from './constants.ts'

const size = z.int().min(0)
const checkpoint = z.string().max(MAX_CHECKPOINT_CHARS)

const request = z.discriminatedUnion('type', [
  /**
   * Asks for the newest head or that of an older size, and for the entries from `from` on if the caller may read them.
   */
  z.strictObject({ type: z.literal('head'), size: size.optional(), from: size.optional() }),
  z.strictObject({ type: z.literal('entries'), from: size, count: z.int().min(1).max(MAX_ENTRIES) }),
  /** A witness sends its signature line after checking the receiver's journal up to `size`. */
  z.strictObject({ type: z.literal('cosigned'), size, signature: z.string().max(1_024) }),
  /** A head that the receiver has signed, and that is beyond its journal or conflicts with it. */
  z.strictObject({ type: z.literal('known'), checkpoint }),
])

const entries = z.array(bytes(1, MAX_ENTRY_BYTES)).max(MAX_ENTRIES)

const answer = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('head'), checkpoint, entries: entries.optional() }),
  z.strictObject({
    type: z.literal('entries'),
    entries,
    /** Hashes stand in for entries that were pruned. */
    hashes: z.array(bytes(HASH_BYTES)).max(MAX_ENTRIES).optional(),
  }),
  z.strictObject({ type: z.literal('taken') }),
  refused,
])

export type JournalRequest = z.infer<typeof request>
export type JournalAnswer = z.infer<typeof answer>

export const requestCodec = defineCodec<JournalRequest>('journal request', MAX_REQUEST_BYTES, request)
export const answerCodec = defineCodec<JournalAnswer>('journal answer', MAX_ANSWER_BYTES, answer)

export const journalCodecs = [requestCodec, answerCodec] as const
