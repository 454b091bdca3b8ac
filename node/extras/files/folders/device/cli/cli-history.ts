import type { Command } from 'commander'
import { kairos } from '../../../../../../protocols/shared/advice.ts'
import { createClient } from '../../../../../base/cli/client.ts'
import { noteCut, type Io } from '../../../../../base/cli/io.ts'
import { examples } from '../../../../../base/cli/program.ts'
import { counted, humanSize, printable, table } from '../../../../../base/cli/text.ts'
import { MAX_HISTORY_ROWS } from '../../home/schemas.ts'
import type { FolderChange, FolderChanges } from '../change-routes.ts'
import { folderHistory, listFolderChanges } from '../routes.ts'
import { staleLines } from '../text.ts'

const rowOf = ({ at, change, writer, size, path, movedTo, version }: FolderChange): string[] =>
  [
    at,
    change,
    writer?.name ?? writer?.peerId ?? '-',
    humanSize(size),
    movedTo === undefined ? path : `${path} -> ${movedTo}`,
    version,
  ].map(printable)

function gapsOf({ next, isCut, unreadable }: FolderChanges): string[] {
  return [
    ...(unreadable > 0 ? [`${counted(unreadable, 'version')} could not be read, so changes may be missing.`] : []),
    ...(isCut ? ['The list is cut short. Name a directory to see all of its changes.'] : []),
    ...(next === null ? [] : [`Older versions were not searched. Add --at ${next} to go on.`]),
  ]
}

function notesOf(found: FolderChanges): string[] {
  const { name, changes } = found
  return [
    ...staleLines(found),
    ...(changes.length > 0
      ? [`To get a file back, run: ${kairos(`folder restore ${name} PATH --at VERSION --beside`, '')}`]
      : []),
  ].map(printable)
}

function changesText({ changes }: FolderChanges, isOfDeleted: boolean): string {
  if (changes.length > 0) return table(['TIME', 'CHANGE', 'BY', 'SIZE', 'PATH', 'VERSION'], changes.map(rowOf))
  return isOfDeleted ? 'No deleted file was found.' : 'No version that was searched has a file at this path.'
}

export function historyVerb(folder: Command, io: Io): void {
  const command = folder
    .command('history')
    .description('list the versions that can be restored, the changes of a file, or the deleted files')
    .argument('<name>', 'the name or id of the folder')
    .argument('[path]', 'show who changed this file, or the files in this directory, and when')
    .option('--deleted', 'list the deleted files')
    .option('--at <at>', 'list the versions up to this age or date, such as 3d')
    .action(async (name: string, path: string | undefined, { deleted, at }: { deleted?: true; at?: string }) => {
      const client = createClient(io)
      if (path === undefined && deleted === undefined) {
        const listed = await client.ask(folderHistory, { name, at })
        if (listed.versions.length >= MAX_HISTORY_ROWS)
          noteCut(io, `There may be older versions. Add --at ${listed.versions.at(-1)!.at} to go on.`)
        return io.document(listed, () => {
          for (const line of staleLines(listed)) io.note(line)
          return table(
            ['TIME', 'VERSION'],
            listed.versions.map((row) => [row.at, printable(row.version)]),
          )
        })
      }
      const found = await client.ask(listFolderChanges, { name, path, deleted, at })
      return io.document(found, () => {
        for (const line of gapsOf(found)) noteCut(io, line)
        for (const line of notesOf(found)) io.note(line)
        return changesText(found, deleted === true)
      })
    })
  examples(
    command,
    'kairos folder history photos',
    'kairos folder history photos 2025/beach.jpg',
    'kairos folder history photos --deleted',
  )
}
