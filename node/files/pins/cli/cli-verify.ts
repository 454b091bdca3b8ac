import type { Command } from 'commander'
import { createClient } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { examples } from '../../../base/cli/program.ts'
import { showVerify } from '../../content/index.ts'
import { contentMeant } from '../meant.ts'
import { verifyPin } from '../routes.ts'

export function registerVerify(pin: Command, io: Io): void {
  const command = pin
    .command('verify <cid>')
    .description('check the hash of every local block of a pin; exit code 5 if one is damaged or missing')
    .option('--repair', 'fetch damaged or missing blocks from other nodes')
    .action(async (text: string, { repair }: { repair?: true }) => {
      const client = createClient(io)
      await showVerify(io, client.rows(verifyPin, { path: await contentMeant(client, text), repair }))
    })
  examples(command, 'kairos pin verify bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e --repair')
}
