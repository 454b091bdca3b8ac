import {
  checkComplete,
  CORE_COMMANDS,
  createCommandTable,
  type AnyDefinition,
} from '../../../consensus/cell-state/index.ts'
import { allFeatures } from '../../base/host/catalog.ts'
import { declareFormat } from '../../base/host/trial.ts'

/** Returns every command that a cell can agree on, including those of features. All nodes of a release have the same table. */
export async function loadCommands() {
  const modules = await Promise.all(allFeatures().flatMap(({ commands }) => commands?.() ?? []))
  const definitions: AnyDefinition[] = [...CORE_COMMANDS, ...modules.flatMap(({ COMMANDS }) => COMMANDS)]
  checkComplete(definitions)
  const table = createCommandTable(definitions)
  declareFormat('commands', table.version)
  return table
}
