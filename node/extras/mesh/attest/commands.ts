import { z } from 'zod'
import { defineCommand, defineFeatureMap } from '../../../../consensus/cell-state/index.ts'

export const MAX_RECORD_CHARS = 60_000
const record = z.string().max(MAX_RECORD_CHARS)
const key = z.string().regex(/^(member|roots)\/\w{1,64}$/)

/** The values are JSON (records.ts). */
export const records = defineFeatureMap('attest', record, { maxKeys: 16_384, maxBytes: 16_777_216 })

export const attestSet = defineCommand({
  type: 'attest-set',
  since: 6,
  schema: { key, value: record, drop: z.array(key).max(64) },
  grows: 1,
  apply(draft, { key: own, value, drop }) {
    // An entry that cannot be deleted yet is named again by the next command.
    for (const old of drop) records.delete(draft, old)
    return records.set(draft, own, value)
  },
})

export const COMMANDS = [attestSet]
