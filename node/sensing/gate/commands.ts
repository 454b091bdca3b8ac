import { defineCommand, requireVersion } from '../../../consensus/cell-state/index.ts'

/** Precedes a cell's first gate. An earlier release would run a gated program regardless, so the cell keeps such releases out. */
export const gatesRequire = defineCommand({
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
