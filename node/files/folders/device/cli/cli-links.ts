import type { Command } from 'commander'
import { createClient } from '../../../../base/cli/client.ts'
import { advise, type Io } from '../../../../base/cli/io.ts'
import { spelled } from '../../../../base/cli/typed-words.ts'
import { durationArgument, examples } from '../../../../base/cli/program.ts'
import { routeVerb } from '../../../../base/cli/route-verb.ts'
import { humanSize, printable, table } from '../../../../base/cli/text.ts'
import { addFolderLink, listFolderLinks, revokeFolderLink, type LinkRow } from '../link-routes.ts'

const rowOf = ({ link, expires, maker, makerName, size, path }: LinkRow): string[] => [
  link,
  expires,
  printable(makerName ?? maker),
  size === null ? '?' : humanSize(size),
  printable(path ?? '?'),
]

export function linkVerbs(folder: Command, io: Io): void {
  const make = folder
    .command('link')
    .description('print a link with which anybody can download one file')
    .argument('<name>', 'the name or id of the folder')
    .argument('<path>', 'a file in the folder')
    .option('--for <duration>', 'the link ends after this long, at most 90d; 7d by default', durationArgument)
    .action(async (name: string, path: string, flags: { for?: number }) => {
      const made = await createClient(io).ask(addFolderLink, { name, path, expiresInSeconds: flags.for })
      await io.document(made, () => printable(made.url))
      if (io.flags.json !== undefined) return
      advise(io, `Anybody who has this link can download the file until ${made.expires}. It is shown only now.`)
      advise(io, printable(`"kairos folder unlink ${made.name} ${made.link}" revokes it.`))
    })
  spelled(make, { expiresInSeconds: '--for' })
  examples(make, 'kairos folder link photos 2025/beach.jpg', 'kairos folder link photos film.mp4 --for 1d')
  routeVerb(folder, io, listFolderLinks, {
    name: 'links',
    description: 'list the links to files of a folder',
    examples: ['kairos folder links photos'],
    text: ({ links }) =>
      links.length === 0
        ? 'The folder has no links.'
        : table(['ID', 'EXPIRES', 'MADE ON', 'SIZE', 'PATH'], links.map(rowOf)),
  })
  routeVerb(folder, io, revokeFolderLink, {
    name: 'unlink',
    description: 'revoke a link, given by its id or its whole address; the file stays',
    examples: ['kairos folder unlink photos k3j5x7q2ma'],
    meant: async (given) => ({ ...given, link: /\/s\/(\w+)/.exec(given.link)?.[1] ?? given.link }),
    text: ({ link, path }) => printable(`the link ${link} to ${path ?? 'a file'} is revoked`),
  })
}
