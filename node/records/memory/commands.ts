import { z } from 'zod'
import { defineCommand, defineFeatureMap, requireVersion, type Draft } from '../../../consensus/cell-state/index.ts'

const count = z.int().min(0)
const settingsSchema = z.strictObject({
  isOn: z.boolean(),
  /** Null follows `journal.keep_s`, and 0 sets no limit. */
  keepMs: count.nullable(),
  spaceBytes: count,
  hosts: z.array(z.string().max(32)).max(16),
  /** The public half of the recovery key in hexadecimal, or empty. */
  recipient: z.string().max(64),
  /** Memory from before this time was given up, so it is not sealed again. */
  floor: count,
  revision: count,
})
export type Settings = z.output<typeof settingsSchema>

export const agreedMemory = defineFeatureMap('memory', settingsSchema, { maxKeys: 1, maxBytes: 4096 })

function replaceSettings(draft: Draft, settings: Settings) {
  if (settings.revision !== (agreedMemory.get(draft.tree, 'settings')?.revision ?? 0) + 1)
    return { ok: true, value: false } as const
  const result = agreedMemory.set(draft, 'settings', settings)
  return result.ok ? ({ ok: true, value: true } as const) : result
}

/** Replaces the settings of the previous revision. @returns false if the cell has another revision */
export const memorySet = defineCommand({
  type: 'memory-set',
  since: 9,
  schema: { settings: settingsSchema },
  grows: 1,
  returns: z.boolean(),
  apply: (draft, { settings }) => replaceSettings(draft, settings),
})

export const MAX_FURTHER_KEYS = 15
const furtherSchema = z.array(z.string().length(64)).max(MAX_FURTHER_KEYS)
/** The public halves of the recovery keys beside the first. */
export const agreedFurtherKeys = defineFeatureMap('memory-keys', furtherSchema, { maxKeys: 1, maxBytes: 4096 })

/** As `memory-set`, and also replaces the further keys. */
export const memorySetKeys = defineCommand({
  type: 'memory-set-keys',
  since: 10,
  schema: { settings: settingsSchema, further: furtherSchema },
  grows: 2,
  returns: z.boolean(),
  apply(draft, { settings, further }) {
    const replaced = replaceSettings(draft, settings)
    if (!replaced.ok || !replaced.value) return replaced
    requireVersion(draft, 10)
    const result = agreedFurtherKeys.set(draft, 'keys', further)
    return result.ok ? replaced : result
  },
})

export const COMMANDS = [memorySet, memorySetKeys]
