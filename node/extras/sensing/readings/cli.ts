import type { Register } from '../../../base/cli/program.ts'
import { registerExport } from './export/cli.ts'
import { registerImport } from './import/cli.ts'
import { registerProofs } from './proof/cli.ts'
import { registerErase, registerSeries } from './series-cli.ts'

/** Adds the subcommands for kept readings to the verb `signal`. */
export const register: Register = (signal, io) => {
  registerExport(signal, io)
  registerImport(signal, io)
  registerProofs(signal, io)
  registerSeries(signal, io)
  registerErase(signal, io)
}
