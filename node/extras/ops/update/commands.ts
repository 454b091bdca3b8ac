import { z } from 'zod'
import { defineCommand, defineFeatureMap } from '../../../../consensus/cell-state/index.ts'

const record = z.string().max(1000)
export const REVISION = 'revision'

/** The values are JSON (board.ts), so that a later release can add fields without a command that a trial must not use. */
export const records = defineFeatureMap('update', record, { maxKeys: 4096, maxBytes: 4_194_304 })

/** Changes records, unless somebody has changed any since the proposer read them. */
export const updateSet = defineCommand({
  type: 'update-set',
  since: 6,
  schema: {
    revision: z.int().min(0),
    changes: z.array(z.strictObject({ key: z.string().regex(/^[\w/]{1,80}$/), value: record.nullable() })).max(64),
  },
  grows: ({ changes }) => changes.length + 1,
  apply(draft, { revision, changes }) {
    if (Number(records.get(draft.tree, REVISION) ?? 0) !== revision) return { ok: false, code: 'E_UPDATE_CHANGED' }
    for (const { key, value } of [...changes, { key: REVISION, value: String(revision + 1) }]) {
      const result = value === null ? records.delete(draft, key) : records.set(draft, key, value)
      if (!result.ok) return result
    }
    return { ok: true }
  },
})

export const COMMANDS = [updateSet]
