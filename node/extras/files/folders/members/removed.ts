import { elsewhere, suggest } from '../../../../../protocols/shared/advice.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { hasStoredState } from '../../../../base/host/stored-state.ts'
import { OWNER } from '../../../../base/http/caller.ts'
import { listFolders, shareFolder, unshareFolder } from '../device/routes.ts'
import { foldersOf } from '../home/records.ts'

const TIMEOUT_MS = 10_000

/** Takes a node off the folders that this node owns, and names the command for the others that it knows. */
export async function takeOffFolders(node: NodeContext, peerId: string): Promise<string[]> {
  const options = { caller: OWNER, signal: AbortSignal.timeout(TIMEOUT_MS) }
  const listing = new Set(node.cellState && foldersOf(node.cellState.tree, peerId).map(({ id }) => id))
  const synced = (await hasStoredState(node, 'folder-devices'))
    ? (await node.api.call(listFolders, {}, options)).document.folders
    : []
  const advice = [...new Set([...listing, ...synced.map(({ id }) => id)])].map(async (id) => {
    // This fails unless this node owns the folder.
    const known = await node.api
      .call(shareFolder, { name: id, node: peerId, dryRun: true }, options)
      .catch(() => undefined)
    if (!listing.has(id) && known?.document.members.some((member) => member.peerId === peerId) !== true) return []
    const name = known?.document.name ?? synced.find((folder) => folder.id === id)?.name ?? id
    const done =
      known && (await node.api.call(unshareFolder, { name: id, node: peerId }, options).catch(() => undefined))
    if (done !== undefined)
      return [`It was taken off the folder ${name}, which has a new key.`, ...(done.document.warnings ?? [])]
    return suggest`Its key still opens the folder ${name}; run ${elsewhere('folder unshare', [name, peerId])} on a device that owns it.`
      .text
  })
  return (await Promise.all(advice)).flat()
}
