import type { Command } from 'commander'
import { kairos } from '../../../../../../protocols/shared/advice.ts'
import { advise, type Io } from '../../../../../base/cli/io.ts'
import { routeVerb } from '../../../../../base/cli/route-verb.ts'
import { humanSize, printable, table } from '../../../../../base/cli/text.ts'
import { addFolderLink, listFolderLinks, revokeFolderLink, type LinkRow } from '../link-routes.ts'

const rowOf = ({ link, expires, maker, makerName, size, path }: LinkRow): string[] => [
  link,
  expires,
  printable(makerName ?? maker),
  size === null ? '?' : humanSize(size),
  printable(path ?? '?'),
]

export function linkVerbs(folder: Command, io: Io): void {
  routeVerb(folder, io, addFolderLink, {
    name: 'link',
    flags: { expiresInSeconds: { name: 'for', help: 'the link ends after this long, at most 90d; 7d by default' } },
    description: 'print a link with which anybody can download one file',
    examples: ['kairos folder link photos 2025/beach.jpg', 'kairos folder link photos film.mp4 --for 1d'],
    text: ({ url }) => printable(url),
    after({ expires, name, link }) {
      if (io.flags.json !== undefined) return
      advise(io, `Anybody who has this link can download the file until ${expires}. It is shown only now.`)
      advise(io, printable(`${kairos(`folder unlink ${name} ${link}`, '"')} revokes it.`))
    },
  })
  routeVerb(folder, io, listFolderLinks, {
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
