import { awaitStop } from '../../base/cli/await-stop.ts'
import { stopNode } from './routes.ts'
import { createClient } from '../../base/cli/client.ts'
import { examples, type Register } from '../../base/cli/program.ts'

export const register: Register = (program, io) => {
  const command = program
    .command('stop')
    .description('stop the running node and wait until it has exited')
    .action(async () => {
      const client = createClient(io)
      await client.ask(stopNode)
      await awaitStop(io, client)
      await io.document({ stopped: true }, () => 'stopped')
    })
  examples(command, 'kairos stop')
}
