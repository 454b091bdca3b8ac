import type { Command } from 'commander'
import { createClient } from '../../../../../base/cli/client.ts'
import { confirm } from '../../../../../base/cli/confirm.ts'
import type { Io } from '../../../../../base/cli/io.ts'
import { examples, repeatedArgument, type Register } from '../../../../../base/cli/program.ts'
import { routeVerb } from '../../../../../base/cli/route-verb.ts'
import { printable } from '../../../../../base/cli/text.ts'
import { EXIT, type ExitCode } from '../../../../../base/host/error-kinds.ts'
import { historyVerb } from './cli-history.ts'
import { addVerb, keyVerbs, recoverVerb } from './cli-keys.ts'
import { linkVerbs } from './cli-links.ts'
import { pruningVerbs } from './cli-pruning.ts'
import { onlyVerb } from './cli-selection.ts'
import { trashVerbs } from './cli-trash.ts'
import * as routes from '../routes.ts'
import { extractedText, foldersText, membersText, statusText } from '../text.ts'
import { typedPath } from '../../../../../base/system/names.ts'
import { peerFlag } from '../../../../../base/cli/peer-flag.ts'

const absolute = async <T extends { directory: string }>(given: T): Promise<T> => ({
  ...given,
  directory: typedPath(given.directory),
})
const failIfSkipped = ({ skipped }: routes.Extracted): ExitCode => (skipped.length > 0 ? EXIT.error : EXIT.ok)

function syncVerbs(folder: Command, io: Io): void {
  addVerb(folder, io)
  const join = routeVerb(folder, io, routes.joinFolder, {
    description: 'sync a directory with a folder that is shared with this node, and close it to other users',
    flags: { only: { value: 'path' } },
    examples: ['kairos folder join photos ~/Photos', 'kairos folder join photos ~/Photos --only 2025 --only 2026'],
    meant: absolute,
    text: ({ name, directory, cell }) => printable(`${directory} now syncs with ${name} of the cell ${cell}`),
  })
  // A path may contain commas.
  join.options.find(({ long }) => long === '--only')!.argParser(repeatedArgument)
  onlyVerb(folder, io)
  routeVerb(folder, io, routes.pauseFolder, {
    description: 'stop syncing a folder on this device for now',
    examples: ['kairos folder pause photos'],
    text: ({ name }) => printable(`${name} is paused`),
  })
  routeVerb(folder, io, routes.resumeFolder, {
    description: 'resume a paused folder, and accept the changes that paused it or are held back',
    examples: ['kairos folder resume photos'],
    text: ({ name }) => printable(`${name} is resumed`),
  })
  routeVerb(folder, io, routes.removeFolder, {
    name: 'rm',
    examples: ['kairos folder rm photos', 'kairos folder rm photos --everywhere'],
    warning: ({ name, everywhere }) =>
      everywhere ? `All stored versions of ${name} are removed.` : `This device stops syncing ${name}.`,
    text: ({ name, everywhere }) =>
      printable(`${name} is removed from ${everywhere ? 'its cell and hosts' : 'this device'}; local files are kept`),
  })
}

function settleVerb(folder: Command, io: Io): void {
  // A terminal shows no versions, so it has no stamps to give.
  const route = { ...routes.settleConflict, params: routes.settleConflict.params.omit({ seen: true }) }
  routeVerb(folder, io, route, {
    arguments: ['name', 'path'],
    description: 'settle a conflict by keeping the original, the conflict copy, or both',
    examples: ['kairos folder settle photos report.conflict-laptop-1a2b3c4d.txt --keep both'],
    text: ({ copy }) => printable(copy === null ? 'the copy is deleted' : `the copy is now ${copy}`),
  })
}

function statusVerb(folder: Command, io: Io): void {
  const command = folder
    .command('status')
    .description('scan a folder, and show its state, copies, devices, conflicts and skipped files')
    .argument('[name]', 'the name or id of the folder; the default is every folder')
    .option('--wait', 'wait until the current changes are synced, including files that keep changing')
    .option('--verify', 'read every file again, whatever its time stamp says, and wait')
    .action(async (given: string | undefined, { wait = false, verify }: { wait?: boolean; verify?: true }) => {
      const client = createClient(io)
      const show = async (name: string): Promise<routes.FolderStatus> => {
        const status = await client.ask(routes.showFolder, { name, wait, ...(verify && { verify }) })
        if (status.state === 'failed') io.exitCode = EXIT.unhealthy
        return status
      }
      if (given !== undefined) {
        const status = await show(given)
        return io.document(status, () => statusText(status))
      }
      const folders = await Promise.all(
        (await client.ask(routes.listFolders, {})).folders.map(({ name }) => show(name)),
      )
      return io.document({ folders }, () => folders.map(statusText).join('\n\n') || foldersText([]))
    })
  examples(peerFlag(command, io), 'kairos folder status', 'kairos folder status photos --wait')
}

function readVerbs(folder: Command, io: Io): void {
  routeVerb(folder, io, routes.listFolders, {
    name: 'ls',
    isDefault: true,
    description: 'list the folders of this device',
    examples: ['kairos folder ls'],
    text: ({ folders }) => foldersText(folders),
  })
  historyVerb(folder, io)
  routeVerb(folder, io, routes.restoreFolder, {
    arguments: ['name', 'subpath'],
    flags: { subpath: { value: 'path' }, at: { value: 'when' }, to: { value: 'directory' } },
    description: 'write the files of an earlier version, without replacing any file',
    examples: ['kairos folder restore photos 2025/ --at 3d --to ~/old'],
    meant: async (given) => (given.to === undefined ? given : { ...given, to: typedPath(given.to) }),
    text: extractedText,
    exitCode: failIfSkipped,
  })
  recoverVerb(folder, io)
  keyVerbs(folder, io)
}

function shareVerbs(folder: Command, io: Io): void {
  const changedText = (members: routes.FolderStatus['members'], warnings: string[] = []): string => {
    for (const line of warnings) io.note(printable(line))
    return membersText(members)
  }
  const share = routeVerb(folder, io, routes.shareFolder, {
    name: 'share',
    flags: { as: { value: 'role' } },
    description: 'let a node of any cell read or change a folder',
    examples: ['kairos folder share photos laptop --as writer'],
    async meant(given, client) {
      if (io.stdin.isTTY !== true || given.dryRun === true || share.getOptionValue('yes') === true) return given
      const { peerId } = await client.ask(routes.shareFolder, { ...given, dryRun: true })
      await confirm(io, printable(`The node ${peerId} will be able to read every file of ${given.name}.`))
      return { ...given, node: peerId }
    },
    text: ({ name, peerId, dryRun, members, warnings }) =>
      dryRun ? printable(`${name} would be shared with ${peerId}`) : changedText(members, warnings),
  }).option('-y, --yes', 'do not ask on a terminal')
  routeVerb(folder, io, routes.unshareFolder, {
    name: 'unshare',
    description: 'remove a node from a folder; it keeps what it has, and cannot read later changes',
    examples: ['kairos folder unshare photos laptop'],
    text: ({ members, warnings }) => changedText(members, warnings),
  })
  routeVerb(folder, io, routes.hostFolder, {
    arguments: ['name'],
    flags: { with: { value: 'cells' } },
    description: 'replace the cells that keep an encrypted copy',
    examples: ['kairos folder hosts photos --with beta,gamma', 'kairos folder hosts photos --with ""'],
    meant: async (given) => ({ ...given, with: given.with.filter((cell) => cell !== '') }),
    text: ({ name, hosts }) => printable(`hosts of ${name}: ${hosts.join(', ') || 'none'}`),
  })
}

export const register: Register = (program, io) => {
  const folder = program.command('folder').description('sync encrypted folders, with copies at other operators')
  examples(folder, 'kairos folder add ~/Photos --with beta --key-file photos.key', 'kairos folder status photos')
  syncVerbs(folder, io)
  statusVerb(folder, io)
  settleVerb(folder, io)
  routeVerb(folder, io, routes.setFolderSymlinks, {
    examples: ['kairos folder symlinks photos on', 'kairos folder symlinks photos off'],
    text: ({ name, symlinks }) =>
      printable(
        symlinks ? `${name} syncs symbolic links` : `${name} skips symbolic links; those on the disks stay there`,
      ),
  })
  routeVerb(folder, io, routes.setFolderDirectSync, {
    description: 'turn direct sync on or off; it lets writers exchange files while the home cell is away',
    examples: ['kairos folder direct photos off', 'kairos folder direct photos on'],
    text: ({ name, direct }) =>
      printable(
        direct
          ? `the writers of ${name} hand files to each other while the home cell is away`
          : `${name} syncs only through its home cell; a device that is away learns this when it returns`,
      ),
  })
  trashVerbs(folder, io)
  readVerbs(folder, io)
  pruningVerbs(folder, io)
  shareVerbs(folder, io)
  linkVerbs(folder, io)
  routeVerb(folder, io, routes.moveFolder, {
    description: 'make this cell the home of a folder whose home cell has left the mesh',
    examples: ['kairos folder move photos'],
    text({ name, cell, warnings }) {
      for (const line of warnings) io.note(printable(line))
      return printable(`the home of ${name} is now the cell ${cell}; its other devices follow by themselves`)
    },
  })
}
