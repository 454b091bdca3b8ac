import { kairos } from '../../../protocols/shared/advice.ts'
import { codeOf } from '../../../protocols/shared/errors.ts'
import { awaitStop } from '../../base/cli/await-stop.ts'
import { stopNode } from './routes.ts'
import { createClient } from '../../base/cli/client.ts'
import { advise, type Io } from '../../base/cli/io.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { isInstalled, placeOf } from '../../base/cli/service-place.ts'
import { stopKept } from './own-service.ts'

const SILENT: ReadonlySet<string> = new Set(['E_NODE_NOT_RUNNING', 'E_NODE_UNREACHABLE'])

export const register: Register = (program, io) => {
  const command = program
    .command('stop')
    .description('stop the node, also as a service or in the background, and wait until it has exited')
    .action(async () => {
      await (io.flags.api === undefined ? stopHere(io) : stopThroughApi(io))
      await io.document({ stopped: true }, () => 'stopped')
    })
  examples(command, 'kairos stop')
}

async function stopThroughApi(io: Io): Promise<void> {
  const client = createClient(io)
  await client.ask(stopNode)
  await awaitStop(io, client)
}

async function stopHere(io: Io): Promise<void> {
  const place = placeOf(io)
  try {
    await stopThroughApi(io)
    await stopKept(io, place)
  } catch (error) {
    // A node that is starting, or that waits to be restarted, has no API.
    if (io.signal.aborted || !SILENT.has(codeOf(error)) || !(await stopKept(io, place))) throw error
  }
  if (await isInstalled(place))
    advise(
      io,
      `The service stays installed, and starts the node at the next boot or login. ${kairos('service rm')} removes it.`,
    )
}
