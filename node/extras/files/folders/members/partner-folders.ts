// The folders that cross the border of this cell, for `kairos share ls`.
import { command } from '../../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import type { Offer, Shared } from '../../../../base/host/audience.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { hasStoredState } from '../../../../base/host/stored-state.ts'
import { OWNER } from '../../../../base/http/caller.ts'
import { listFolderOffers, listFolders, type FolderRow } from '../device/routes.ts'
import { folderRoles, folders } from '../home/commands.ts'
import { cellOfDevice } from '../home/device-cells.ts'
import { awaitsConfirmation } from '../home/guests.ts'

const WAIT_MS = 3000

async function listJoined(node: NodeContext): Promise<FolderRow[]> {
  if (!(await hasStoredState(node, 'folder-devices'))) return []
  const options = { caller: OWNER, signal: AbortSignal.timeout(WAIT_MS) }
  return (await node.api.call(listFolders, {}, options)).document.folders
}

/** Lists the folders to which this node writes, and whose home is another cell. */
export async function listFoldersElsewhere(node: NodeContext): Promise<Shared[]> {
  const { self, former } = node.membership
  return (await listJoined(node))
    .filter(({ cell, role }) => cell !== self.cell && !former.has(cell) && role !== 'reader')
    .map(({ id, cell }) => {
      const label = id.slice(0, 12)
      return { kind: 'folder', name: id, label, audience: [cell], end: command('folder rm', [label]) }
    })
}

/** Lists the folders of this cell that have a device in another. Only their devices know their names. */
export function* listFoldersFor(node: NodeContext, cell: string): Generator<Offer> {
  const { tree } = node.cellState!
  for (const [id, { owner, writer, reader }] of folderRoles.entries(tree)) {
    const isOfCell = (peerId: string): boolean =>
      cellOfDevice(node, peerId) === cell && !awaitsConfirmation(node, id, peerId)
    if (folders.get(tree, id)?.isRemoved !== false) continue
    if ([...owner, ...writer].some(isOfCell)) yield { kind: 'folder', name: id, isWritable: true }
    else if (reader.some(isOfCell)) yield { kind: 'folder', name: id }
  }
}

/** Adds the names of the folders that this node's key opens. */
export async function labelFolders(node: NodeContext, offers: Offer[], ended: AbortSignal): Promise<Offer[]> {
  const wanted = offers.filter(({ kind }) => kind === 'folder')
  if (wanted.length === 0) return offers
  const names = new Map((await listJoined(node)).map(({ id, name }) => [id, name]))
  if (wanted.some(({ name }) => !names.has(name))) {
    const options = { caller: OWNER, signal: anySignal([ended, AbortSignal.timeout(WAIT_MS)]) }
    const found = await node.api.call(listFolderOffers, { everywhere: true }, options).catch(() => undefined)
    for (const { id, name } of found?.document.offers ?? []) names.set(id, name)
  }
  return offers.map((offer) =>
    offer.kind === 'folder' ? { ...offer, label: names.get(offer.name) ?? offer.name.slice(0, 12) } : offer,
  )
}
