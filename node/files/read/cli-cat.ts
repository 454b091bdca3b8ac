import { createClient } from '../../base/cli/client.ts'
import { staleFlag } from '../../base/cli/stale.ts'
import { atFlag, contentToRead } from '../pins/index.ts'
import { CAT, type readContent } from '../content/index.ts'
import { examples, sizeArgument, type Register } from '../../base/cli/program.ts'

export const register: Register = (program, io) => {
  const command = atFlag(staleFlag(program.command('cat <cid>'), io))
    .description('write a file (a CID or a name, with a path below it) to stdout')
    .option('--offset <bytes>', 'start at this byte, such as 0 or 64KiB', sizeArgument)
    .option('-l, --length <bytes>', 'the maximum number of bytes', sizeArgument)
    .action(async (path: string, { at, ...range }: { offset?: number; length?: number; at?: string }) => {
      const client = createClient(io)
      const wanted = { path: await contentToRead(client, io, path, at), ...range }
      // A stream of another kind may keep a chunk after it has written it.
      const isLent = io.stdout === process.stdout
      for await (const chunk of client.bytes<typeof readContent>(CAT, wanted, { isLent })) {
        await io.write(chunk)
        if (isLent && io.stdout.writableLength > 0) await new Promise((sent) => io.stdout.write('', sent))
      }
    })
  examples(
    command,
    'kairos cat bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e',
    'kairos cat notes.txt~1',
    'kairos cat survey/sites.csv --at 7d',
  )
}
