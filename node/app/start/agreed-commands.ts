// oxlint-disable-next-line import/no-unassigned-import -- it registers the features
import '../../features.ts'
import { loadCommands } from '../../mesh/cell/command-table.ts'

export const COMMANDS = await loadCommands()
