import { CORE_COMMANDS, createCommandTable, type AnyDefinition } from '../consensus/cell-state/index.ts'
import { FEATURES } from './features.ts'

const modules = await Promise.all(FEATURES.map(({ commands }) => commands?.() ?? { COMMANDS: [] }))

/** Every command that a cell can agree on, including those of features. All nodes of a release have the same table. */
export const COMMANDS = createCommandTable<AnyDefinition>([
  ...CORE_COMMANDS,
  ...modules.flatMap(({ COMMANDS }) => COMMANDS),
])
