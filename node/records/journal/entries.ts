import { z } from 'zod'
import { defineCodec } from '../../../protocols/shared/codec.ts'

export const MAX_ENTRY_BYTES = 4_096

/** The kinds of entry, each with the layer of the source documents that it stands for. */
export const LAYERS = { call: 'micro', phase: 'meso', event: 'macro', seen: 'meta' } as const
export type EntryKind = keyof typeof LAYERS
export const KINDS = Object.keys(LAYERS) as EntryKind[]

const Q30_ONE = 2 ** 30
const part = z.int().min(-Q30_ONE).max(Q30_ONE)
const length = z.int().min(0).max(Q30_ONE)
/** As in phase reports: value = n / 2³⁰ (docs/internals/coherence.md P11). */
const complex = z.tuple([part, part])
const bytes = z.custom<Uint8Array>((value) => value instanceof Uint8Array, 'is not bytes')
/** `t` is in Unix milliseconds and never decreases within a journal. */
const common = { v: z.literal(1), t: z.int().min(0) }

/** Random bytes. Witnesses of other cells see hashes of the tree, and could otherwise confirm a guess of the entry. */
const salt = bytes.exactOptional()

/** This node's coherence and the mesh's, as it saw them; null while no signal came. */
export const phaseEntry = z.strictObject({
  ...common,
  kind: z.literal('phase'),
  own: complex.nullable(),
  emissary: complex.nullable(),
  master: complex.nullable(),
  /** The effective samples, in thousandths. */
  nEff: z.int().min(0),
  collapsed: z.boolean(),
  /** The height of the last final epoch. */
  height: z.int().min(0),
  mesh: complex,
  meshCollapsed: z.boolean(),
  /** The number of nodes whose reports were fresh. If this and `mesh` are zero, the mesh's coherence was unknown. */
  reporting: z.int().min(0),
  // Older entries lack the following fields.
  /** The T_sync of the clock, and whether it was in step. A site has none, so its clock cannot hide a silent sensor. */
  clock: z.tuple([length, z.boolean()]).exactOptional(),
  /** The source, the value and the lock of the headline of that epoch; null if no epoch described the present. */
  global: z
    .tuple([z.enum(['clocks', 'sensors']), length, z.boolean()])
    .nullable()
    .exactOptional(),
  /** The name of the signal that fed the chain. */
  signal: z.string().max(64).exactOptional(),
})

/** Replaces `z.json()`, which is recursive and would prevent zod from compiling the entry schema. */
const json = z.custom<z.core.util.JSONType>(isJson, 'is not JSON')

function isJson(value: unknown): boolean {
  if (typeof value !== 'object')
    return typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)
  if (value === null) return true
  return (
    (Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype) && Object.values(value).every(isJson)
  )
}

/** An event of `/api/v1/events`. Events that occur every second are left out. */
const event = z.strictObject({ ...common, salt, kind: z.literal('event'), type: z.string().max(64), data: json })

/** An API call that was meant to change something. */
const call = z.strictObject({
  ...common,
  salt,
  kind: z.literal('call'),
  path: z.string().max(128),
  /** The object of the call: a CID, a name or a peer. */
  subject: z.string().max(512).nullable(),
  /** `ok`, or the code of the refusal */
  outcome: z.string().max(64),
})

/** How far another journal had grown when this node had checked it. */
const seen = z.strictObject({
  ...common,
  kind: z.literal('seen'),
  origin: z.string().max(255),
  size: z.int().min(0),
  root: bytes,
})

const entry = z.discriminatedUnion('kind', [phaseEntry, event, call, seen])
export type Entry = z.output<typeof entry>
export type PhaseEntry = z.output<typeof phaseEntry>
type Distribute<T> = T extends unknown ? Omit<T, 'v' | 't'> : never
/** An entry without its timestamp. */
export type UntimedEntry = Distribute<Entry>

export const entryCodec = defineCodec<Entry>('journal entry', MAX_ENTRY_BYTES, entry)

const ofLater = defineCodec('journal entry', MAX_ENTRY_BYTES, z.looseObject({ t: common.t, kind: z.string().max(64) }))

/**
 * Decodes an entry that another node may have written. An entry of a later release, or an unreadable one, is returned
 * as an event.
 */
export function readEntry(bytes: Uint8Array): Entry {
  try {
    const read = entryCodec.decode(bytes)
    if (!('salt' in read)) return read
    const { salt: _salt, ...told } = read
    return told
  } catch {
    return { v: 1, kind: 'event', data: null, ...timeAndType(bytes) }
  }
}

function timeAndType(bytes: Uint8Array): { t: number; type: string } {
  try {
    const { t, kind } = ofLater.decode(bytes)
    return { t, type: `${kind} of a later release` }
  } catch {
    return { t: 0, type: 'unreadable' }
  }
}
