import { kairos } from '../../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { hasStoredState } from '../../../../base/host/stored-state.ts'
import { OWNER } from '../../../../base/http/caller.ts'
import { listMembers } from '../../../../mesh/cell/index.ts'
import { hasLeftMesh } from '../../../../mesh/membership/index.ts'
import { meet } from '../device/guests.ts'
import { listFolders, shareFolder, unshareFolder, type FolderRow } from '../device/routes.ts'
import { folders } from '../home/commands.ts'
import { cellOfDevice, noteCells } from '../home/device-cells.ts'
import { changeFolder } from '../home/records.ts'

/** Ends the copies of this cell's folders at a cell that has gone, and takes its nodes off the folders that this node owns. */
export async function endFoldersWith(node: NodeContext, cell: string, signal: AbortSignal): Promise<void> {
  await dropHost(node, cell)
  if (!(await hasStoredState(node, 'folder-devices'))) return
  const { document } = await node.api.call(listFolders, {}, { caller: OWNER, signal })
  // `folder move` takes the former nodes off a folder whose home has gone.
  const endings = document.folders
    .filter((folder) => (folder.role ?? 'owner') === 'owner' && !hasLeftMesh(node, folder.cell))
    .map((folder) => takeOff(node, folder, cell, signal))
  await Promise.allSettled(endings).then(() => Promise.all(endings))
}

/** @throws {CodedError} while the folder has a device that may belong to the cell, so that the ending is tried again */
async function takeOff(node: NodeContext, { id, name }: FolderRow, cell: string, signal: AbortSignal): Promise<void> {
  const [{ api, membership }, options] = [node, { caller: OWNER, signal }]
  // With another role, the dry run would stand for an invitation, which waits for the other owners.
  const listing = { name: id, node: membership.self.peerId, as: 'owner', dryRun: true } as const
  const devices = (await api.call(shareFolder, listing, options)).document.members.map(({ peerId }) => peerId)
  const isUnknown = (peerId: string): boolean =>
    cellOfDevice(node, peerId) === undefined && !membership.isRevoked(peerId, undefined)
  const takeOffKnown = async (some: readonly string[]): Promise<void> => {
    for (const peerId of some)
      if (cellOfDevice(node, peerId) === cell) await api.call(unshareFolder, { name: id, node: peerId }, options)
  }
  const { known = [], unknown = [] } = Object.groupBy(devices, (one) => (isUnknown(one) ? 'unknown' : 'known'))
  await takeOffKnown(known)
  if (unknown.length === 0) return
  await Promise.all(unknown.map((peerId) => meet(node, peerId, signal)))
  await noteCells(node, 'device', unknown)
  await takeOffKnown(unknown)
  const { members, others = [] } = (await api.call(listMembers, { stale: true }, options)).document
  const doubtful = unknown.find(
    (one) => isUnknown(one) && ![...members, ...others].some(({ peerId }) => peerId === one),
  )
  if (doubtful === undefined) return
  throw new CodedError(
    'E_PEER_UNREACHABLE',
    `the folder ${name} is shared with ${doubtful}, which cannot be reached and may belong to the former operator ${cell}; start that device, or run ${kairos(`folder unshare ${id.slice(0, 12)} ${doubtful}`)}`,
  )
}

async function dropHost({ cellState, membership }: NodeContext, cell: string): Promise<void> {
  if (cellState === undefined) return
  await cellState.read()
  for (const id of folders.keys(cellState.tree))
    await changeFolder({ cell: cellState, self: membership.self.peerId }, id, (folder) => {
      if (folder?.hosts.some(({ host }) => host === cell) !== true) return undefined
      return { folder: { ...folder, hosts: folder.hosts.filter(({ host }) => host !== cell) } }
    })
}
