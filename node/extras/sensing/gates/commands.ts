import { defineCommand, requireVersion } from '../../../../consensus/cell-state/index.ts'

/** Release 0.8.0 proposed this before a cell's first gate, so logs have it. */
const gatesRequire = defineCommand({
  type: 'gates-require',
  since: 10,
  schema: {},
  grows: 0,
  apply(draft) {
    requireVersion(draft, 10)
    return { ok: true }
  },
})

export const COMMANDS = [gatesRequire]
