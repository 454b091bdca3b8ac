// What the folders of this device would lose with it. Other members read the result, so it names a folder by its id.
import { lstat } from 'node:fs/promises'
import { join } from 'node:path'
import { codeOf } from '../../../../../protocols/shared/errors.ts'
import { counted } from '../../../../base/cli/text.ts'
import type { Loss } from '../../../../base/host/departure.ts'
import { isGone, lossOfOwner } from '../home/restored.ts'
import { UNANSWERED } from '../sync/causes.ts'
import type { Folders } from './folders.ts'
import { adviseOnObstacle } from './hand-over.ts'
import type { Joined } from './joined.ts'
import { membersOf } from './sharing.ts'

/** A round can end while the next is due, because the disk reports what the round has written. */
const MAX_ROUNDS = 3

/** Sends the changes of every folder. @returns what is still only on this device */
export async function handIn(folders: Folders, signal: AbortSignal): Promise<Loss[]> {
  const { node } = folders.device
  const { self } = node.membership
  const [losses, owned] = [[] as Loss[], [] as { id: string }[]]
  for (const folder of Array.from(folders.joined)) {
    losses.push(...(await sendChanges(folder, self.name, signal)))
    // The own cell knows the owners of its folders. While another is away, the last list that this device has seen decides.
    if (folder.record.cell === self.cell) continue
    const owners = membersOf(node, folder.vault).filter(
      ({ peerId, role }) => role === 'owner' && !isGone(node, node.cellState?.tree, peerId),
    )
    if (owners.length === 1 && owners[0]!.peerId === self.peerId) owned.push(folder.record)
  }
  return [...lossOfOwner(self.name, owned), ...losses]
}

async function sendChanges(folder: Joined, name: string, signal: AbortSignal): Promise<Loss[]> {
  const id = folder.record.id.slice(0, 12)
  const failure: string | undefined = await folder.vault.open(signal).then(() => undefined, codeOf)
  // An owner has taken this device off the folder, and so has refused its changes.
  if (failure === 'E_FOLDER_DENIED') return []
  let status = await folder.scanned(signal, { mayDelay: false })
  for (let round = 1; round < MAX_ROUNDS && status.state === 'syncing' && failure === undefined; round++)
    status = await folder.scanned(signal, { mayDelay: false })
  signal.throwIfAborted()
  const { state, skipped } = status
  if (state !== 'in sync' && state !== 'incomplete' && folder.role !== 'reader') {
    const isAway = UNANSWERED.test(failure ?? status.code ?? '')
    const message = `${name} may have changes of the folder ${id} that it has not sent: its state is "${state}"`
    return [{ message, remedy: adviseOnObstacle(id, name, isAway) }]
  }
  let count = 0
  for (const { path } of skipped) if (await isOnDisk(folder.record.directory, path)) count++
  if (count === 0) return []
  const message = `${name} has ${counted(count, 'file')} that the folder ${id} skips`
  return [{ message, remedy: adviseOnObstacle(id, name, false) }]
}

/** A folder also skips links and sockets, and files of other devices that cannot be written here. */
async function isOnDisk(directory: string, path: string): Promise<boolean> {
  return lstat(join(directory, path)).then(
    (found) => found.isFile() || found.isDirectory(),
    // No path reaches a name that is not valid UTF-8.
    (error: unknown) => !/^(ENOENT|ENOTDIR|ENAMETOOLONG)$/.test(codeOf(error)) || path.includes('\uFFFD'),
  )
}
