import { z } from 'zod'
import { defineCodec } from '../shared/codec.ts'
import { bytes } from '../shared/fields.ts'

export const MAX_MESSAGE_BYTES = 65_536
const MAX_SUBJECT_CHARS = 256
const SHARDS = 16

/** A word is printable ASCII without the space, `.`, `*` and `>`. */
const WORD = '[\\x21-\\x29\\x2b-\\x2d\\x2f-\\x3d\\x3f-\\x7e]+'
const SUBJECT = new RegExp(`^${WORD}(\\.${WORD})*$`)
const PATTERN = new RegExp(`^((${WORD}|\\*)\\.)*(${WORD}|\\*|>)$`)

export type WireMessage = [subject: string, data: string | Uint8Array]

export const isSubject = (text: string): boolean => text.length <= MAX_SUBJECT_CHARS && SUBJECT.test(text)
export const isPattern = (text: string): boolean => text.length <= MAX_SUBJECT_CHARS && PATTERN.test(text)
export const sizeOf = (data: string | Uint8Array): number =>
  typeof data === 'string' ? Buffer.byteLength(data) : data.byteLength

/** The number of the gossip topic that carries a subject or a pattern: FNV-1a of its first word. */
export function shardOf(subject: string): number {
  let hash = 0x81_1c_9d_c5
  for (let at = 0; at < subject.length && subject[at] !== '.'; at++)
    hash = Math.imul(hash ^ subject.charCodeAt(at), 0x01_00_01_93)
  return (hash >>> 0) % SHARDS
}

const text = z.string().refine((data) => sizeOf(data) <= MAX_MESSAGE_BYTES)

export const frameCodec = defineCodec<WireMessage[]>(
  'topic messages',
  66_560,
  z.array(z.tuple([z.string().refine(isSubject), z.union([text, bytes(0, MAX_MESSAGE_BYTES)])])).min(1),
)
