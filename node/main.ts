import { CodedError } from '../protocols/shared/errors.ts'
import { EXIT } from './base/host/error-kinds.ts'
import { runProgram } from './app/start/command-line.ts'
import { ownProcess } from './base/host/own-process.ts'

ownProcess()

process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  // `kairos ls … | head` ends here when head has seen enough.
  if (error.code === 'EPIPE') process.exit(EXIT.ok)
  process.stderr.write(`error E_IO: the output is incomplete, because stdout cannot be written: ${error.message}\n`)
  process.exit(EXIT.io)
})

const interrupted = new AbortController()
const interrupt = () => interrupted.abort(new CodedError('E_INTERRUPTED', 'interrupted'))
process.once('SIGINT', interrupt)
// The bundle's parts cannot await at their top level. A command that is left with nothing to wait for has still failed.
process.once('beforeExit', () => (process.exitCode = EXIT.error))
void runProgram(interrupted.signal).then((code) => {
  process.off('SIGINT', interrupt)
  // An empty write completes after all earlier ones, so no output is lost.
  process.stdout.write('', () => process.exit(code))
})
