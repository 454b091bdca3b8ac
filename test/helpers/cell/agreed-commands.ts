// oxlint-disable-next-line import/no-unassigned-import -- it registers the features
import '../../../node/features.ts'
import { loadCommands } from '../../../node/mesh/cell/command-table.ts'

export const COMMANDS = await loadCommands()
