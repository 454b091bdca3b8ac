import { z } from 'zod'
import {
  defineCommand,
  defineFeatureMap,
  MAX_GROWTH,
  noteShared,
  pinChangeSchema,
  pinCidSchema,
  preparePinChanges,
  requestOf,
  requireVersion,
  type Draft,
  type PinChange,
  type Result,
} from '../../../../consensus/cell-state/index.ts'
import { copySet } from '../../files/hosting/index.ts'

const whole = z.int().min(0)

const recordSchema = z.strictObject({
  root: pinCidSchema,
  /** The room that the index takes, which never expires. */
  indexBytes: whole,
  /** The room that the segments take, as pairs of a time and the bytes that are free by then. */
  expiring: z.array(z.tuple([whole, whole])).max(32),
})
const amendedSchema = recordSchema.extend({ amendments: pinCidSchema.exactOptional() })
export type AgreedRecord = z.output<typeof amendedSchema>

/** The key is `SIGNAL/SITE`. */
export const records = defineFeatureMap('readings', amendedSchema, { maxKeys: 16_384, maxBytes: 16_777_216 })

/** As `readings-amend`, for a record without amendments. Release 0.8.0 proposed it. */
const readingsSet = defineCommand({
  type: 'readings-set',
  since: 7,
  schema: {
    key: z.string().max(256),
    was: pinCidSchema.nullable(),
    record: recordSchema.nullable(),
    pins: z.array(pinChangeSchema).max(64),
    copies: z.array(z.string().max(256)).max(MAX_GROWTH - 1),
  },
  grows: ({ record, was }) => (record === null || record.root === was ? 0 : MAX_GROWTH),
  apply: (draft, change) => applyChange(draft, change, 7),
})

/**
 * Replaces the root of a record and changes its pins in one compare-and-swap. `wasAmended` is the CID of the amendments
 * before, and `copies` are the keys of the copies that hosts are to keep. The proposer applies the rules, so they can
 * change without a new command.
 */
const readingsAmend = defineCommand({
  type: 'readings-amend',
  since: 8,
  schema: {
    key: z.string().max(256),
    was: pinCidSchema.nullable(),
    wasAmended: pinCidSchema.nullable(),
    record: amendedSchema.nullable(),
    pins: z.array(pinChangeSchema).max(192),
    copies: z.array(z.string().max(256)).max(MAX_GROWTH - 1),
  },
  // An erasure must work in a full state.
  grows: ({ record, was, copies }) => (record === null || record.root === was ? copies.length : MAX_GROWTH),
  apply: (draft, change) => applyChange(draft, change, 8),
})

interface Change {
  key: string
  was: string | null
  wasAmended?: string | null
  record: AgreedRecord | null
  pins: PinChange[]
  copies: string[]
}

function applyChange(
  draft: Draft,
  { key, was, wasAmended = null, record, pins, copies }: Change,
  since: number,
): Result {
  const { root = null, amendments = null } = records.get(draft.tree, key) ?? {}
  if (root !== was || amendments !== wasAmended) return { ok: false, code: 'E_READINGS_CHANGED' }
  const writePins = preparePinChanges(draft, pins)
  if (typeof writePins !== 'function') return writePins
  const results = [
    record === null ? records.delete(draft, key) : records.set(draft, key, record),
    ...copies.map((copy) => copySet.apply(draft, { key: copy, change: 'want' })),
  ]
  const refused = results.find((result) => !result.ok)
  if (refused !== undefined) {
    draft.discard()
    return refused
  }
  requireVersion(draft, since)
  noteShared(draft)
  return writePins()
}

export function changeRequest(before: AgreedRecord | undefined, change: Omit<Change, 'was'>) {
  const { root: was = null, amendments: wasAmended = null } = before ?? {}
  return requestOf(readingsAmend, { ...change, was, wasAmended })
}

export const COMMANDS = [readingsSet, readingsAmend]
