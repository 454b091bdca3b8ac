import { z } from 'zod'
import {
  defineCommand,
  defineFeatureMap,
  MAX_GROWTH,
  noteShared,
  pinChangeSchema,
  pinCidSchema,
  preparePinChanges,
  requireVersion,
  type Result,
} from '../../../consensus/cell-state/index.ts'
import { copySet } from '../../files/hosting/index.ts'

const whole = z.int().min(0)

const recordSchema = z.strictObject({
  root: pinCidSchema,
  /** The room that the index takes, which never expires. */
  indexBytes: whole,
  /** The room that the segments take, as pairs of a time and the bytes that are free by then. */
  expiring: z.array(z.tuple([whole, whole])).max(32),
})
export type AgreedRecord = z.output<typeof recordSchema>

/** The key is `SIGNAL/SITE`. */
export const records = defineFeatureMap('readings', recordSchema, { maxKeys: 16_384, maxBytes: 16_777_216 })

/**
 * Replaces the root of a record and changes its pins in one compare-and-swap. `copies` are the keys of the copies that
 * hosts are to keep. The proposer applies the rules, so they can change without a new command.
 */
export const readingsSet = defineCommand({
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
  apply(draft, { key, was, record, pins, copies }): Result {
    if ((records.get(draft.tree, key)?.root ?? null) !== was) return { ok: false, code: 'E_READINGS_CHANGED' }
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
    // An earlier release would let a light node end these claims.
    requireVersion(draft, 7)
    noteShared(draft)
    return writePins()
  },
})

export const COMMANDS = [readingsSet]
