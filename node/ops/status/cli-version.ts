import { version } from '../../base/host/version.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { list } from '../../base/cli/text.ts'
import { peerFlag } from '../../base/cli/peer-flag.ts'
import { type Io } from '../../base/cli/io.ts'

export const register: Register = (program, io) => {
  const command = program
    .command('version')
    .description('print this program’s version')
    .action(async () => {
      const document = io.peer === undefined ? version() : await askPeer(io)
      await io.document(document, () =>
        list([
          ['kairos', document.version],
          ['protocol', String(document.protocolVersion)],
          ['node', document.node],
          ['system', document.system],
        ]),
      )
    })
  examples(peerFlag(command, io, 'status'), 'kairos version', 'kairos version --peer nas', 'kairos version --json')
}

async function askPeer(io: Io): Promise<ReturnType<typeof version>> {
  const { createClient } = await import('../../base/cli/client.ts')
  return createClient(io).ask((await import('../../base/http/identity-routes.ts')).showVersion)
}
