import { CORE_COMMANDS, createCommandTable, type AnyDefinition } from '../../../consensus/cell-state/index.ts'
import { allFeatures } from '../../base/host/catalog.ts'
import { declareFormat } from '../../base/host/trial.ts'

/** Returns every command that a cell can agree on, including those of features. All nodes of a release have the same table. */
export async function loadCommands() {
  const modules = await Promise.all(allFeatures().flatMap(({ commands }) => commands?.() ?? []))
  const table = createCommandTable<AnyDefinition>([...CORE_COMMANDS, ...modules.flatMap(({ COMMANDS }) => COMMANDS)])
  declareFormat('commands', table.version)
  return table
}
