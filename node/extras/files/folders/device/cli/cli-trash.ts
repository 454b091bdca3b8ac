import type { Command } from 'commander'
import { kairos } from '../../../../../../protocols/shared/advice.ts'
import type { Io } from '../../../../../base/cli/io.ts'
import { examples } from '../../../../../base/cli/program.ts'
import { routeVerb } from '../../../../../base/cli/route-verb.ts'
import { humanSize, printable, table } from '../../../../../base/cli/text.ts'
import { EXIT } from '../../../../../base/host/error-kinds.ts'
import * as routes from '../routes.ts'
import { amount, skippedLines } from '../text.ts'

const KEPT = `A kept file may be the only copy. ${kairos('folder trash restore', '"')} brings it back, and "empty" without --stored deletes it.`
const SUPERSEDED =
  'A superseded file was changed or deleted on another device while the home cell was off, so no version has it. It stays for up to 30 days.'

const rowOf = ({ id, at, size, stored, litter, superseded, path }: routes.TrashedFile): string[] => [
  id,
  at,
  humanSize(size),
  stored ? 'yes' : litter ? 'litter' : superseded ? 'superseded' : 'NO',
  printable(path),
]

function listText(files: routes.TrashedFile[]): string {
  const reasons = files.flatMap(({ id, reason, superseded }) =>
    reason === undefined || superseded ? [] : `${id} is not stored: ${reason}`,
  )
  if (files.some(({ superseded }) => superseded)) reasons.push(SUPERSEDED)
  const rows = table(['ID', 'TIME', 'SIZE', 'STORED', 'PATH'], files.map(rowOf))
  return reasons.length === 0 ? rows : [rows.trimEnd(), '', ...reasons].join('\n')
}

export function trashVerbs(folder: Command, io: Io): void {
  const trash = folder.command('trash').description('manage the files that sync has replaced or deleted on this device')
  examples(trash, 'kairos folder trash ls photos')
  routeVerb(trash, io, routes.listFolderTrash, {
    name: 'ls',
    description: 'list the files in the trash, and whether a stored version has them',
    examples: ['kairos folder trash ls photos'],
    text: ({ files }) => (files.length === 0 ? 'The trash is empty.' : listText(files)),
  })
  routeVerb(trash, io, routes.restoreFolderTrash, {
    arguments: ['name', 'file'],
    description: 'move files back into the folder, without replacing any file',
    examples: ['kairos folder trash restore photos 2025/beach.jpg', 'kairos folder trash restore photos'],
    text: ({ restored, skipped }) =>
      [...restored.map((path) => printable(`restored ${path}`)), ...skippedLines(skipped)].join('\n') ||
      'Nothing was restored, because every file in the trash is also in a stored version, or has a later edit. Name a file, a directory, or "." for everything.',
    exitCode: ({ skipped }) => (skipped.length > 0 ? EXIT.error : EXIT.ok),
  })
  routeVerb(trash, io, routes.emptyFolderTrash, {
    name: 'empty',
    arguments: ['name', 'file'],
    examples: ['kairos folder trash empty photos --stored', 'kairos folder trash empty photos 2025/beach.jpg'],
    warning: ({ stored }) =>
      stored
        ? 'The files are deleted from the trash.'
        : 'The files are deleted for good, even those that no stored version has.',
    text: ({ kept = [], ...deleted }) =>
      [
        `deleted ${amount(deleted)}`,
        ...kept.map(({ path, reason }) => printable(`kept ${path}: ${reason}`)),
        ...(kept.length > 0 ? [KEPT] : []),
      ].join('\n'),
  })
}
