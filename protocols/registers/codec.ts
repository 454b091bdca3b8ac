import { z } from 'zod'
import { defineCodec } from '../shared/codec.ts'
import { bytes } from '../shared/fields.ts'

export const ENTRY_DOMAIN = 'kairos/register-entry/1'
export const SPACE_NAME = /^[a-z0-9][a-z0-9._-]{0,63}$/
export const MAX_KEY_CHARS = 256
export const MAX_VALUE_BYTES = 65_536
export const MAX_LINKED_KEYS = 16
/** The total size of the values of one entry. */
export const MAX_WRITE_BYTES = 131_072
export const MAX_WEIGHT = 1_000_000
export const MAX_CELLS = 64
/** The most writers that an entry names for one key. */
export const MAX_HELD_WRITERS = 128
export const MAX_SPACES = 1024
/** The most prefixes or ids in one request. */
export const MAX_ASKED = 256
export const MAX_LISTED_IDS = 4096
/** The hash tree has this many levels below its root. */
export const TREE_DEPTH = 3
export const RULES = ['latest', 'min', 'max', 'union', 'pick', 'weighted'] as const

const MAX_BODY_BYTES = 262_144
export const MAX_ENTRY_BYTES = MAX_BODY_BYTES + 128
/** The last time that a date can show, in Unix milliseconds. */
export const MAX_STAMP = 8.64e15

export const id = bytes(16)
const publicKey = bytes(32)
const stamp = z.int().min(1).max(MAX_STAMP)
const isDistinct = (items: readonly string[]): boolean => new Set(items).size === items.length

const write = z.strictObject({
  key: z.string().min(1).max(MAX_KEY_CHARS),
  value: z
    .string()
    .refine((text) => Buffer.byteLength(text) <= MAX_VALUE_BYTES)
    .nullable(),
  seen: z.array(z.tuple([publicKey, stamp, stamp])).max(MAX_HELD_WRITERS),
})

const body = z.strictObject({
  space: id,
  writer: publicKey,
  counter: stamp,
  time: stamp,
  weight: z.int().min(1).max(MAX_WEIGHT),
  rule: z.enum(RULES).nullable(),
  writes: z
    .array(write)
    .min(1)
    .max(MAX_LINKED_KEYS)
    .refine((writes) => isDistinct(writes.map(({ key }) => key))),
})
export type EntryBody = z.output<typeof body>
export const bodyCodec = defineCodec('register entry body', MAX_BODY_BYTES, body)

export const entryCodec = defineCodec(
  'register entry',
  MAX_ENTRY_BYTES,
  z.strictObject({ body: bytes(1, MAX_BODY_BYTES), signature: bytes(64) }),
)

export const definition = z.strictObject({
  name: z.string().regex(SPACE_NAME),
  writers: z
    .array(z.string().regex(/^[a-z0-9][a-z0-9-]{0,31}$/))
    .min(1)
    .max(MAX_CELLS)
    .refine((cells) => cells.every((cell, at) => at === 0 || cells[at - 1]! < cell)),
})
export type SpaceDefinition = z.output<typeof definition>
export const definitionCodec = defineCodec('register space', 4096, definition)

export const gossipCodec = defineCodec(
  'register gossip',
  131_072,
  z.strictObject({ entries: z.array(bytes(1, MAX_ENTRY_BYTES)).max(MAX_ASKED), hasMore: z.boolean() }),
)

export const registersCodecs = [bodyCodec, entryCodec, definitionCodec, gossipCodec] as const
