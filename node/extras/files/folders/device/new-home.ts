/** Finds the cell to which an owner has moved a folder. */
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { fullNodesOf, hasLeftMesh } from '../../../../mesh/membership/index.ts'
import type { Joined } from './joined.ts'
import { Vault, type Device } from './vault.ts'

const SEARCH_MS = 20_000

/** Tells whether `later` begins with all the hashes of `earlier`. */
export const continuesLists = (earlier: readonly string[], later: readonly string[]): boolean =>
  earlier.every((hash, index) => later[index] === hash)

export function otherOperators({ chain, membership }: NodeContext): string[] {
  return chain.state.operators.map(({ cell }) => cell).filter((cell) => cell !== membership.self.cell)
}

/**
 * While the home cell has left, every operator is asked. Otherwise each cell of an owner is asked once per connection,
 * because this device may have been off while the home cell left and returned.
 */
function cellsToAsk(node: NodeContext, { record, vault, askedCells }: Joined): string[] {
  const { membership, network } = node
  if (hasLeftMesh(node, record.cell)) return [membership.self.cell, ...otherOperators(node)]
  const isConnected = (cell: string): boolean =>
    cell === membership.self.cell ||
    fullNodesOf(node, cell).some((peer) => network.libp2p.getConnections(peer).length > 0)
  for (const cell of askedCells) if (!isConnected(cell)) askedCells.delete(cell)
  const owners = vault.opened?.version.access.members.filter(({ role }) => role === 'owner') ?? []
  const cells = new Set(owners.flatMap(({ peerId }) => membership.member(peerId)?.cell ?? []))
  return [...cells].filter((cell) => !askedCells.has(cell) && isConnected(cell))
}

/**
 * A cell is the new home if its newest access list names it, and continues all lists that this device has seen. If it
 * contradicts them, a removed owner may have signed it, so a person must decide.
 */
export async function findNewHome(device: Device, folder: Joined, ended: AbortSignal) {
  const { id, lists, cell: present } = folder.record
  const signal = anySignal([ended, AbortSignal.timeout(SEARCH_MS)])
  const ask = async (cell: string) => {
    const isListed = (await device.home.list(cell, signal)).some((one) => one.id === id)
    const opened = isListed ? await new Vault(device, { id, cell }).open(signal) : undefined
    folder.askedCells.add(cell)
    const hashes = opened?.keyring.home === cell ? opened.version.access.hashes : []
    if (!continuesLists(hashes, lists) && !continuesLists(lists, hashes)) folder.rivalHomes.add(cell)
    else folder.rivalHomes.delete(cell)
    return hashes.length > lists.length && continuesLists(lists, hashes) ? { cell, lists: hashes } : []
  }
  const cells = cellsToAsk(device.node, folder).filter((cell) => cell !== present)
  const found = await Promise.all(cells.map((cell) => ask(cell).catch(() => [])))
  return found.flat().sort((a, b) => b.lists.length - a.lists.length)[0]
}
