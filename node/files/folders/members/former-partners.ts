import type { NodeContext } from '../../../base/host/node-context.ts'
import { hasStoredState } from '../../../base/host/stored-state.ts'
import { OWNER } from '../../../base/http/caller.ts'
import { hasLeftMesh } from '../../../mesh/membership/index.ts'
import { listFolders, shareFolder, unshareFolder } from '../device/routes.ts'
import { folders } from '../home/commands.ts'
import { changeFolder } from '../home/records.ts'

/** Ends the copies of this cell's folders at a cell that has gone, and takes its nodes off the folders that this node owns. */
export async function endFoldersWith(node: NodeContext, cell: string, signal: AbortSignal): Promise<void> {
  await dropHost(node, cell)
  if (!(await hasStoredState(node, 'folder-devices'))) return
  const [{ api, membership }, options] = [node, { caller: OWNER, signal }]
  const { document } = await api.call(listFolders, {}, options)
  // `folder move` takes the former nodes off a folder whose home has gone.
  const endings = document.folders
    .filter((folder) => (folder.role ?? 'owner') === 'owner' && !hasLeftMesh(node, folder.cell))
    .map(async ({ id: name }) => {
      const listed = await api.call(shareFolder, { name, node: membership.self.peerId, dryRun: true }, options)
      for (const { peerId } of listed.document.members)
        if (membership.former.cellOf(peerId) === cell || membership.member(peerId)?.cell === cell)
          await api.call(unshareFolder, { name, node: peerId }, options)
    })
  await Promise.allSettled(endings).then(() => Promise.all(endings))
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
