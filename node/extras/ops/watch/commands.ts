import { z } from 'zod'
import { defineCommand, defineFeatureMap, type Tree } from '../../../../consensus/cell-state/index.ts'

const text = z.string().max(4000)

/** JSON texts: where alerts go (`to/`), the silences (`silence/ID`), and what the cell has told (`told/ID`). */
export const alertMap = defineFeatureMap('alerts', text, { maxKeys: 1024, maxBytes: 4_194_304 })

export const alertSet = defineCommand({
  type: 'alert-set',
  since: 5,
  schema: { key: z.string().regex(/^[a-z0-9._/-]{1,160}$/), text: text.nullable() },
  grows: ({ text }) => (text === null ? 0 : 1),
  apply: (draft, { key, text }) => (text === null ? alertMap.delete(draft, key) : alertMap.set(draft, key, text)),
})

export const COMMANDS = [alertSet]

/**
 * A channel that is added again has not been told of any alert. The other entries stay and keep the names of their
 * channels, so `kairos doctor` warns until these are added again.
 */
export const SEALED_MAPS = [{ keys: (tree: Tree) => alertMap.keys(tree, 'told/'), delete: alertMap.delete }]
